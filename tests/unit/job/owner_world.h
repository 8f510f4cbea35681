// A JobOwner on a store in memory, with consumers whose windows are real and whose handlers are the test.
//
// Time stands still until advance(). settle() runs turns, writes their batches, carries the mail both ways
// and answers reads, until nothing is on its way.
#pragma once

#include <catch2/catch.hpp>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/flow/window_receiver.h"
#include "core/job/owner/job_owner.h"
#include "core/store/keys.h"
#include "core/store/memory_store.h"
#include "core/wire/kinds.h"
#include "tests/unit/job/turn_log.h"

namespace headrace::job {

inline NodeId node_id(std::uint64_t n) { return NodeId::from_halves(n << 32 | 7, n); }

// A dispatch as it arrived, with the bytes that it looks into.
struct Arrived {
  std::shared_ptr<Bytes> bytes;
  wire::JobItem item;
  bool started = false;
};

class TestConsumer {
 public:
  TestConsumer(NodeId its_node, Incarnation its_life, ConsumerNumber its_number, Marks marks)
      : node(its_node), life(its_life), number(its_number), window(its_life, marks) {}

  const Arrived& job(std::size_t i = 0) const { return held.at(i); }

  NodeId node;
  Incarnation life;
  ConsumerNumber number;
  WindowReceiver window;
  std::vector<Arrived> held;           // taken in and not finished
  std::vector<wire::JobItem> history;  // every item taken; views into `kept`
  std::vector<std::shared_ptr<Bytes>> kept;
  std::map<wire::Token, bool> answers;  // by token: accepted?
  std::vector<wire::JobClaim> claims_refused;
  std::vector<Order> orders;
  std::size_t claims_answered = 0;
  bool deaf = false;  // neither hears nor says anything
};

class OwnerWorld {
 public:
  static constexpr Incarnation kOwnerLife = 100;

  // `before`: the store is opened for the first time.
  explicit OwnerWorld(Retention retention = {}, OwnerOptions options = {},
                      const std::function<void(OwnerWorld&)>& before = {});

  void open();
  void reopen();  // the process ended and starts again

  TestConsumer& consumer(std::uint64_t node, const std::string& topics = "*", Marks marks = {4, 1},
                         ConsumerNumber number = 1);
  void advertise(const TestConsumer& consumer, const std::string& topics = "*");

  // Adds one job, or several, and settles; the ids told.
  JobId add(NewJob job, bool look_up = false);
  std::vector<JobId> add_many(std::vector<NewJob> jobs, bool look_up = false);

  // Begins to add, under a number for `answers`.
  void begin_add(std::uint64_t number, std::vector<NewJob> jobs, bool look_up = false);
  // What the owner has asked for and nobody has carried out.
  TurnLog& log();

  // One turn and its commit; mail stays where it is. True if something had waited for that.
  bool turn();
  void read_early();  // what was asked for; the owner hears of it with the next settle()
  void settle();  // until nothing moves
  void advance(Nanos duration);
  void skip(Micros duration);  // in one step

  void remove_dead_letters();  // No retention ends for them.

  // The consumer's handler for its i-th held job ends.
  wire::JobDone finish(TestConsumer& consumer, std::size_t i = 0,
                       JobEnd::Kind kind = JobEnd::Kind::kOk, const std::string& error = "",
                       std::optional<Millis> retry_after = {}, BytesView result = {});
  void done(const TestConsumer& from, const wire::JobDone& message);

  std::optional<JobInfo> info(const JobId& id);
  JobState state(const JobId& id);
  Result<std::vector<JobInfo>> find(const JobFilter& filter, std::size_t most_bytes = SIZE_MAX,
                                    JobQuery::Detail detail = JobQuery::Detail::kAll);
  std::size_t stored(std::optional<JobState> state = {});  // jobs, by the rows alone
  bool has(BytesView key);
  std::size_t rows(keys::Space space);

  struct AddAnswer {
    Result<std::vector<JobId>> ids;
    Level level;
  };

  Turn now{{MonoTime{std::chrono::hours{1}}, WallTime{std::chrono::hours{24 * 365 * 50}}}};
  MemoryStore store;
  Random random{17};
  std::unique_ptr<JobOwner> owner;
  std::vector<std::unique_ptr<TestConsumer>> consumers;
  NodeId self = node_id(1);
  Incarnation life = kOwnerLife;
  std::uint64_t last_add = 0;
  std::map<std::uint64_t, AddAnswer> answers;
  std::vector<std::pair<JobId, JobState>> ends;
  std::map<std::uint64_t, Bytes> blobs;  // payloads that came in pieces
  std::function<bool()> read_fails;      // asked for each

 private:
  bool deliver();
  bool collect();
  void receive(TestConsumer& consumer, const TurnLog::Sent& sent);

  TurnLog log_;
  std::vector<Continuation> read_;
  OwnerOptions options_;
};

NewJob spec(const std::string& topic = "work", int priority = 4);

}  // namespace headrace::job
