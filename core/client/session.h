// Session: the protocol of a client, as a state machine. Time, calls and frames go in. Frames,
// completed calls and requests to the driver come out. The driver is Connection (nodes/client) in a
// real client, and ClientDriver in the simulator. The class is not thread-safe.
//
// The node's answer to a hello, its Greeting, says who the node is and where its data lane is. The
// client says hello again when the connection has broken or when calls stay unanswered. If another
// incarnation answers, the client repeats its open calls and subscriptions there. A client with
// several endpoints says hello each second, which also keeps Greeting::owner up to date. The
// greeting also brings the node's revocations, so a client with a credential says hello at least
// every ten seconds while it is connected.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/client/call_sender.h"
#include "core/client/subscriptions.h"
#include "core/wire/blob.h"
#include "headrace/registration.h"

namespace headrace::client {

struct SessionOptions {
  std::vector<std::string> endpoints;  // At least one, in the order of preference.
  std::string cluster;                 // The cluster in which a search looks. Empty: any cluster.
  std::string owner;                   // As ClientOptions::owner.
  std::string user;                    // As in call::Hello.
  Millis timeout;                      // For a search, and for the greeting after a dial.
  JobId first_id;                      // It must be random. See CallSender.
  std::uint64_t first_token = 0;       // Random and secret. See call::Subscribe::token.
};

// What the driver must do after an input, in the order of these fields. It then clears the fields.
struct Actions {
  struct Event {
    wire::ClientEventMessage message;  // Its views point into the frame.
    std::optional<Bytes> payload;      // Empty if a piece was lost.
  };

  std::optional<Error> refusal;  // All subscriptions have ended for this reason.
  std::vector<Event> events;
  std::vector<Subscriptions::Missed> missed;
  bool has_uncounted_gap = false;      // Subscriptions continue at another or a restarted node.
  std::vector<std::string> warnings;   // The node's warnings about the evaluators of subscriptions.
  std::optional<std::size_t> move_to;  // Use the search's connection to this endpoint from now on.
  std::vector<Bytes> revocations;      // Keep them, and call set_revocations() if they are new.
  Completions completions;
  std::optional<Greeting> greeting;  // Connect the data lane to this node, then call go_online().
  std::optional<SearchPlan> search;  // Run a NodeSearch, for as long as is_searching() holds.
};

class Session final {
 public:
  explicit Session(SessionOptions options);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // The program's calls. They can write frames, but cause no other action.
  // `bytes` is call::bytes_of(). Call begin() only if there is room.
  bool has_room(std::size_t bytes) const { return sender_.has_room(bytes); }
  Result<Begun> begin(MonoTime now, Request&& request, std::size_t bytes);
  std::optional<OpenCall> cancel(std::uint64_t number) { return sender_.cancel(number); }
  void close_batch(MonoTime now) { sender_.close_batch(now); }
  // The session renews a subscription whenever the node has lost it. The program makes the
  // first call::Subscribe, which this returns, and the call::Unsubscribe itself.
  call::Subscribe remember_subscription(std::uint64_t number, Wanted wanted) {
    return subscriptions_.add(number, std::move(wanted));
  }
  void on_subscribed(std::uint64_t number) { subscriptions_.on_established(number); }
  void forget_subscription(std::uint64_t number) { subscriptions_.remove(number); }
  void on_lost(std::uint64_t number, const std::vector<LostEvent>& lost) {
    subscriptions_.on_lost(number, lost);
  }
  // The digest of the client's revocations. Without this call, the session asks for none.
  void set_revocations(std::uint64_t digest) { own_revocations_ = digest; }

  // The frames that wait for the connection.
  wire::FrameBuilder& lane(wire::Lane which) { return frames_.lane(which); }
  void on_frame(const Now& now, BytesView frame, Actions& out);
  // While calls are open, the driver passes the counts every TransferWatch::kSampleEvery.
  void on_counts(MonoTime now, const TransferWatch::Counts& counts);
  void set_time_to_connect(Nanos time) { sender_.set_time_to_connect(time); }
  MonoTime sent_at() { return sender_.transfers().sent_at(); }
  void go_online(MonoTime now, const Greeting& greeting, Actions& out);
  void on_broken(MonoTime now, Actions& out);
  // The node does not admit the client, so waiting would not help.
  void on_refused(const Error& why, Actions& out);
  // Call tick() after every input, and at next_timer().
  void tick(MonoTime now, Actions& out);
  MonoTime next_timer(MonoTime now) const;
  // Fails all open calls.
  void close(MonoTime now, Actions& out);

  // For a client with one endpoint, whose driver dials.
  void say_hello_if_due(MonoTime now);
  // A dial on demand has made a connection. The session says hello until greeting_deadline().
  void on_dialled(MonoTime now);
  MonoTime greeting_deadline() const { return greeting_deadline_; }  // kNever without such a dial.
  // Ends the attempt to connect, and fails the calls up to number `last` that have waited for it.
  void fail_unsent(const Error& why, std::uint64_t last, Actions& out);

  // For a client with several endpoints. Call choose_node() after every tick(). While
  // node().is_leaving holds, the driver keeps the connection that the last search has found.
  void choose_node(MonoTime now, const Failover::SearchResult& found, Actions& out);
  bool is_searching() const { return failover_.is_searching(); }
  // A client that connects before its first call runs this search, and passes on the result.
  SearchPlan first_search() const;
  void move_to(MonoTime now, const FoundNode& found, Actions& out);

  const CurrentNode& node() const { return failover_.node(); }
  const CallTable& calls() const { return calls_; }
  bool is_in_use() const { return !calls_.empty() || !subscriptions_.empty(); }

 private:
  void on_other_version(MonoTime now, const wire::FrameReader& frame, Actions& out);
  void on_answer(const Now& now, const wire::AnswerMessage& reply, bool from_node, Actions& out);
  void on_warning(const wire::ClientWarning& warning, Actions& out) const;
  void on_greeting(MonoTime asked_at, MonoTime now, Greeting greeting, Actions& out);
  void take_revocations(Greeting& greeting, Actions& out);
  MonoTime next_revocation_check() const;
  void apply_owner_rule(bool had_parked, bool online, Actions& out);
  void fail_held(std::uint64_t last, Actions& out);
  void on_no_node(const Error& why, Actions& out);
  SearchPlan plan_search(std::vector<std::size_t> order) const;
  std::optional<Bytes> whole(const wire::PayloadRef& ref);
  bool says_hello() const;
  void say_hello(MonoTime now);
  void say_alive(MonoTime now);
  void on_event(const wire::ClientEventMessage& event, Actions& out);
  void write_unawaited(std::vector<call::Any> calls);

  const SessionOptions options_;
  CallTable calls_;
  FrameWriter frames_;
  Failover failover_;
  CallSender sender_;
  wire::BlobAssembler blobs_;
  Subscriptions subscriptions_{options_.first_token};
  // When each unanswered hello was written, by its number.
  std::map<std::uint64_t, MonoTime> hellos_;
  MonoTime hello_at_{}, alive_at_{};
  std::uint64_t own_revocations_ = 0;
  // The digest that the current node has sent, or 0. It is not named to another node, because a
  // revoked node could then keep the client from asking for that node's revocation.
  std::uint64_t heard_revocations_ = 0;
  MonoTime greeting_deadline_ = kNever;
  std::uint64_t last_call_before_search_ = 0;
  std::size_t moved_from_ = 0;  // The endpoint before a move, until the move is complete.
};

}  // namespace headrace::client
