// Daemon: the registrations that a node keeps for others, with an action each, and the calls by
// which clients add, list and remove them.
//
// A client's registrations lie in the node's store until they are removed, replaced by one of the
// same name or words, or have done what they count. Those of the daemon's own file are there while
// the file says so. One that takes the place of another gets the events that wait for that, once its
// action has done the one that it is at. One whose action can't be made (its folder is not mounted, commands are no
// longer allowed) is kept and shown with the reason, and hears nothing; it is tried again if that
// may pass.
//
// A registration with the setting `durable` gets its events from an inbox on disk. Removing it by a
// call deletes the inbox. If it only disappears from the file, the inbox goes on storing events.
//
// Owned by the program, and outlives its node: service() goes into open_node, then start(), and
// stop() before the node is closed. Those are called by one thread, as are declare_anew() and
// try_again(), which don't wait. Clients' calls are answered on a thread of the daemon's own, in
// order.
#pragma once

#include <filesystem>
#include <functional>
#include <future>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/wire/registration_calls.h"
#include "headrace/node.h"
#include "nodes/daemon/actions/action_runner.h"
#include "nodes/daemon/durable_readers.h"
#include "nodes/daemon/key_values.h"
#include "nodes/runtime/service.h"
#include "nodes/threads/workers.h"

namespace headrace::daemon {

struct DaemonOptions {
  std::filesystem::path logs;  // where files lie that clients name
  std::string sendmail = "/usr/sbin/sendmail";
  bool allow_exec = false;  // clients may name commands, and any file,
                            // unless they belong to another local user
  Log note;                 // one line; any thread; must not wait
};

// A [[register]] of the daemon's file.
struct Declared {
  std::string topic, action;
  std::vector<KeyValue> settings;
  std::string where;  // "FILE:12: "
};

// Checks a [[register]] without a node, and creates no file. kInvalid names the line. An error that
// may_pass() would not keep a daemon from starting, for example a password file that is missing.
Result<void> check_registration(const Declared& declared, const DaemonOptions& options);

class Daemon final {
 public:
  explicit Daemon(DaemonOptions options) : options_(std::move(options)) {}
  ~Daemon();

  runtime::Service service();
  // Registers what is kept and what is declared, then serves clients. kInvalid names the line of a
  // declared one that can never be.
  Result<void> start(Node& node, const std::vector<Declared>& declared);
  // What is declared no more ends, what is new begins, and the rest goes on. If one of the new ones
  // can never be, all stays as it was. The log says what came of it, and so does the result. The
  // change is made on the calls' thread, so that thread must not wait for the result.
  std::future<Result<void>> declare_anew(std::vector<Declared> declared);
  // Those that could not be made. To be called every second or so.
  void try_again();
  // Gives the actions up to `drain` for what they were offered, but for those that hang already. The
  // log says what was left undone.
  void stop(Millis drain);
  // Has a stop() that another thread is at drain no longer. Returns when that is over, or after
  // `patience`.
  void stop_now(Millis patience);

 private:
  friend Result<void> check_registration(const Declared& declared, const DaemonOptions& options);

  struct Entry {
    std::uint64_t number = 0;  // 0: declared
    wire::RequestId request{};
    wire::RegistrationText text;
    std::shared_ptr<ActionRunner> runner{};
    // A Registration or a DurableFeed. Null: `why` says why the entry receives no events.
    std::shared_ptr<const void> registration{};
    std::string why{};
    bool again = false;      // that may pass
    std::uint64_t left = 0;  // events that it still does, if it counts them
    std::uint64_t registration_id = 0;  // 0 for a DurableFeed.
    bool is_stored = false;             // The entry was read from the store.
  };
  // What it is called in the log.
  static std::string name_of(const Entry& entry);
  static std::vector<KeyValue> settings_of(const wire::RegistrationText& text);
  // None of its actions starts afterwards.
  static void close(Entry& entry);
  // All that can be wrong with an entry is known before anything of it begins.
  struct Prepared {
    OnOptions options;
    ActionWork work;
  };
  struct Answer {
    Result<Bytes> body;
    WriteBatch rows{};
  };

  void load(const Snapshot& store);
  Result<Prepared> prepare(const Entry& entry, const std::vector<KeyValue>& settings,
                           bool other_user = false) const;
  Result<void> begin(Entry& entry, Prepared prepared, Entry* before = nullptr);
  void warn_if_unattended(const std::string& durable) const;
  Result<void> open(Entry& entry);
  void set_aside(Entry& entry, const Error& error);
  Result<void> check_room(const std::vector<Declared>& declared) const;
  struct Declaration {
    Entry entry;
    Result<Prepared> prepared;  // or why it can't begin yet
  };
  Result<Declaration> prepare(const Declared& declared) const;
  Entry declare(Declaration made, Entry* before = nullptr);
  Result<void> replace_declared(const std::vector<Declared>& declared);
  void settle_counts();
  Answer answer(runtime::ServedCall& served);
  Answer add(call::KeepRegistration call, bool other_user);
  Result<void> put_in(std::vector<Entry>::iterator& at, Entry entry, bool other_user);
  Answer remove(const call::RemoveKept& call);
  Answer list() const;

  const DaemonOptions options_;
  const std::shared_ptr<ActionTotals> totals_ = std::make_shared<ActionTotals>();
  Node* node_ = nullptr;
  runtime::Service::Write write_;
  std::vector<Entry> entries_;  // the rest by the calls' thread once there is one
  DurableReaders readers_;
  std::uint64_t last_number_ = 0;
  std::stop_source hurry_;
  std::promise<void> stopped_;
  bool was_stopped_ = false;
  const std::shared_future<void> over_{stopped_.get_future()};
  runtime::Workers calls_{0};
  runtime::Workers::Reservation thread_;
};

}  // namespace headrace::daemon
