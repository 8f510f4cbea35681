#include "tests/unit/job/owner_parts.h"

#include "tests/unit/job/must.h"

namespace headrace::job {
namespace {

QueueTablePtr table_with(const ParamSet& default_queue) {
  QueueSpec queue{"default"};
  must(read_options(queue, default_queue).has_value(), "the options are valid");
  return std::make_shared<QueueTable>(std::vector{queue});
}

}  // namespace

TableParts::TableParts(const ParamSet& default_queue) : queues(table_with(default_queue)) {
  const Journal::Found found{[](LaneNumber, const LaneName&) {}, [](const Standing&) {}};
  must(storage.journal().open(turn, **store.snapshot(), storage.self(), found).has_value(), "open");
  queues.restored();
  queues.use(queue());
  active.set_token_life(1);
  commit();
}

JobPtr TableParts::store_job(Level level) {
  auto job = std::make_shared<Job>();
  job->number = storage.numbers().take(turn, Numbering::kJobs);
  job->id = storage.numbers().id_of(job->number);
  job->topic = "work";
  job->level = level;
  Lane& lane = queues.admit(job->lane_name());
  job->lane = lane.number;
  waiting.add(turn, *job, lane);
  job->stored() ? storage.journal().add(turn, *job) : storage.memory_jobs().add(job);
  commit();
  return job;
}

Window& TableParts::connect(std::uint64_t node, unsigned credit) {
  const NodeFacts facts{.name = "w" + std::to_string(node)};
  nodes.set(turn, node_id(node), {1000, {{1, "*", 1}}, facts});
  queues.advance(turn.mono, storage.next_number());
  Window& window = *nodes.find_window(node_id(node), {1, "default"});
  if (credit == 0) return window;
  WindowReceiver receiver(1000, Marks{credit, 0});
  window.sender.set_want(credit);
  for (int round = 0; round < 3; ++round) {
    if (const auto announce = window.sender.collect().announce)
      receiver.on_announce({storage.self(), "default"}, OwnerWorld::kOwnerLife, *announce);
    std::vector<WindowReceiver::Outgoing> states;
    std::vector<WindowReceiver::Dropped> dropped;
    std::vector<std::uint64_t> back;
    receiver.collect(states, dropped);
    for (const auto& outgoing : states) window.sender.on_state(outgoing.state, back);
  }
  must(window.sender.credit() == credit, "the window has its credit");
  dispatcher.changed(window);
  return window;
}

ActiveJob& TableParts::start(const JobPtr& job, Window& window) {
  waiting.remove(*job);
  queues.start_out_of_turn(queues.lane(job->lane));
  const wire::Token token{1, storage.numbers().take(turn, Numbering::kDispatches)};
  job->dispatch = {token, window.key.node, window.life, window.key.consumer};
  return active.add(turn, job, job->number, window, turn.wall);
}

void TableParts::commit() {
  for (bool more = true; more;) {
    storage.journal().end_turn(turn);
    waiting.cache().end_turn(turn);
    if (storage.lookups().waiting() > 0) storage.lookups().end_turn(turn, storage.viewpoint(turn));
    log.take(turn);
    if (!log.pending.empty()) must(store.write(log.pending, log.sync).has_value(), "write");
    log.pending.clear();
    more = !log.later.empty() || !log.reads.empty();
    for (const auto& [after, continuation] : std::exchange(log.later, {})) continuation(turn);
    for (auto& read : std::exchange(log.reads, {})) read (**store.snapshot())(turn);
  }
}

std::size_t TableParts::sent(wire::Kind kind) {
  log.take(turn);
  std::size_t count = 0;
  for (const auto& one : log.sent) {
    wire::Reader in(one.message);
    in.array(64);
    count += static_cast<wire::Kind>(in.u64()) == kind ? 1U : 0U;
  }
  return count;
}

std::uint64_t LifecycleParts::add(NewJob job) {
  const auto number = storage.next_number();
  must(admission.admit(turn, {{std::move(job)}}).has_value(), "the job is admitted");
  return number;
}

void LifecycleParts::assign() {
  queues.advance(turn.mono, storage.next_number());
  sender.assign_all(turn);
}

JobPtr LifecycleParts::run(NewJob job) {
  const auto number = add(std::move(job));
  assign();
  commit();
  must(active.at(number).stage == ActiveJob::Stage::kSent, "the job is sent");
  return active.at(number).job;
}

wire::JobDone done_of(const Job& job, JobEnd::Kind kind) {
  wire::JobDone done;
  done.token = job.dispatch->token;
  done.job_number = job.number;
  done.end = static_cast<std::uint8_t>(kind);
  return done;
}

}  // namespace headrace::job
