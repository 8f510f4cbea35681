// Fencing: once a consumer knows of a queue's newer home, it runs no job from an earlier home.
#include "core/job/consumer/job_intake.h"

namespace headrace::job {
namespace {

std::string_view queue_in(const HeldJob& job) {
  return std::string_view(job.from.queue).substr(0, job.from.queue.find('@'));
}

}  // namespace

void JobIntake::on_home(Turn& turn, std::string_view queue, const KnownHome& home) {
  auto at = homes_.find(queue);
  if (at == homes_.end()) at = homes_.emplace(queue, KnownHome{}).first;
  if (home.version < at->second.version + (home.on_record ? 0 : 1)) return;
  if (std::exchange(at->second, home).node == home.node) return;
  const Meant outdated = [this](const HeldJob& job) { return later_home(job) != 0; };
  for (auto& [number, consumer] : consumers_) return_waiting(turn, consumer, outdated);
  for (const auto run : runs_that([&](const Running& running) {
         return running.job->terms->in_order && outdated(*running.job);
       }))
    tell_to_stop(turn, run);
}

std::uint64_t JobIntake::later_home(const HeldJob& job) const {
  const auto at = job.terms->home == 0 ? homes_.end() : homes_.find(queue_in(job));
  if (at == homes_.end() || at->second.node == job.from.node) return 0;
  return at->second.version > job.terms->home ? at->second.version : 0;
}

bool JobIntake::passes_fence(Turn& turn, Consumer& consumer, const std::shared_ptr<HeldJob>& job) {
  on_home(turn, queue_in(*job), {job->from.node, job->terms->home});
  const auto later = later_home(*job);
  if (later == 0) return true;
  turn.send(job->from.node, wire::Lane::kControl,
            to_message(Fence{later, std::string(queue_in(*job))}));
  consumer.window.hand_back(job->from, job->item);
  hand_back(turn, {job});
  return false;
}

}  // namespace headrace::job
