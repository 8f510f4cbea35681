// The store of a simulated machine before its first start, and after a failure.
#include "core/job_store/upgrade.h"
#include "tools/sim/format1.h"
#include "tools/sim/machine/leaf_connections.h"
#include "tools/sim/machine/process.h"

namespace headrace::sim {

void Machine::inherit(const std::vector<Tag>& tags) {
  const auto id_of = [&](Tag tag) { return world_.ledger.job(tag).id.value_or(JobId::from_halves(id_.high(), 7 * tag)); };
  WriteBatch batch;
  for (const auto tag : tags) {
    auto spec = new_job(world_.ledger.job(tag).plan, now().wall);
    job::Job job;
    job.number = 7 * tag;
    job.id = id_of(tag);
    job.foreign_id = spec.id.has_value();
    job.topic = spec.topic;
    job.priority = spec.priority;
    job.max_attempts = spec.max_attempts;
    job.due = spec.not_before;
    job.params = spec.params;
    job.payload = spec.payload;
    if (!job.due && world_.random.chance(0.1)) job.dispatch = {{1, tag}, id_};
    put_format1(batch, job, tag);
  }
  HEADRACE_CHECK(store_->write(batch, true));
  for (bool done = false; !done; store_->crash(world_.random)) {
    ShortLived store(*store_, world_.random.below(9));
    done = job::upgrade(store, id_, now(), [](LogCode, const auto&) {}).has_value();
  }
  shadow_.rebuild(*store_->snapshot().value());
  for (const auto tag : tags) {
    world_.ledger.asked(tag, plan_.number);
    world_.ledger.added(tag, id_of(tag), Level::kDisk);
  }
}

// The process begins a new life without ending: whoever waits hears that nobody knows. What a
// failed write left is unknown, so that is taken as a power cut.
void Machine::begin_anew(const Error& why) {
  world_.trace.line(world_.events.now(), named() + " opens anew: " + why.message);
  const bool power = process_->disk.failure().has_value();
  auto answers = process_->peer->abandon(why);
  for (auto& answer : answers) act(answer);
  kept_event_program_ = process_->event_program;
  end_process(power);
  reopened_ = true;
  start();
  if (!up()) world_.leaf_connections.process_ended(*this, false);
}

}  // namespace headrace::sim
