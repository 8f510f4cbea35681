#include "core/job/owner/tables/active_jobs.h"

#include <algorithm>

namespace headrace::job {
namespace {

constexpr Millis kOrderAgain{1000};

}  // namespace

Order order_for(const Now& now, const Job& job) {
  Order order{job.number, job.dispatch->token,
              job.extended->ends_as ? Order::Say::kStop : Order::Say::kGoOn};
  order.kill_in = time_to_kill(now, job);
  return order;
}

std::optional<std::uint64_t> time_to_kill(const Now& now, const Job& job) {
  const auto& kill_at = job.extended->kill_at;
  if (!kill_at) return {};
  const auto left = std::chrono::ceil<Millis>(std::max(*kill_at, now.wall) - now.wall);
  return static_cast<std::uint64_t>(left.count());
}

std::vector<std::uint64_t> ActiveJobs::unsent(
    const std::function<bool(const Window*)>& matches) const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, active] : jobs_) {
    if (active.stage < ActiveJob::Stage::kSent && matches(active.window)) numbers.push_back(number);
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

ActiveJob& ActiveJobs::add(const Now& now, JobPtr job, std::uint64_t place, Window& window,
                           WallTime ready) {
  const auto bytes = job->params.size() + job->payload_bytes + job->extras->headers.size() +
                     (job->notes ? job->notes->bytes() : 0);
  ActiveJob& active = jobs_[job->number];
  active = {std::move(job), place, ActiveJob::Stage::kLeaving, &window, bytes, window.share, ready};
  active.is_remote = window.is_remote;
  ++window.share->held;
  leaving_bytes_ += bytes;
  window.bytes += bytes;
  if (window.leaving++ == window.recorded.size()) window.left = now.mono;
  return active;
}

ActiveJob& ActiveJobs::add_detached(const Now& now, const JobPtr& job, std::uint64_t place,
                                    MonoTime until) {
  ActiveJob& active = jobs_[job->number] = {job, place, ActiveJob::Stage::kDetached};
  active.share = &dispatcher_.share(job->dispatch->consumer, *queues_.lane(job->lane).queue);
  dispatcher_.hold(*active.share);
  active.ready = job->added;
  active.heard = now.mono;
  detach(now, active, until);
  return active;
}

void ActiveJobs::set_recorded(ActiveJob& active) {
  end_stage(active);
  active.stage = ActiveJob::Stage::kRecorded;
  Window& window = *active.window;
  ++window.leaving;
  window.bytes += active.bytes;
  window.recorded.push_back(active.job->number);
}

void ActiveJobs::set_sent(ActiveJob& active) {
  end_stage(active);
  active.stage = ActiveJob::Stage::kSent;
}

void ActiveJobs::detach(const Now& now, ActiveJob& active, MonoTime until) {
  end_stage(active);
  active.stage = ActiveJob::Stage::kDetached;
  active.window = nullptr;
  const Job& job = *active.job;
  leases_.set_deadline(job, until);
  if (job.extended->asks() || job.extended->ends_as) repeat_order(now, job.number);
}

ActiveJob ActiveJobs::remove(std::uint64_t number, bool returns) {
  if (!waits_.empty()) leave_waits(number);
  ActiveJob active = std::move(jobs_.at(number));
  jobs_.erase(number);
  end_stage(active);
  active.job->dispatch.reset();
  // A job with a kill finishes now, and keeps the token for a worker that has missed the order.
  if (auto& extended = active.job->extended; extended && !extended->kill_at)
    extended.edit().lapsed = {};
  dispatcher_.release(*active.share);
  if (active.shared_place != 0) {
    if (returns) shared_places_.close(active.shared_place);
    shared_places_.leave(active.shared_place);
    waits_.set_lending_due();
  }
  ordered_.erase(number);
  return active;
}

// Releases what the job holds in its present stage.
void ActiveJobs::end_stage(ActiveJob& active) {
  if (active.stage == ActiveJob::Stage::kDetached) return leases_.end_deadline(*active.job);
  Window& window = *active.window;
  dispatcher_.changed(window);
  if (active.stage == ActiveJob::Stage::kSent) {
    window.sender.end_flight(active.item);
    return;
  }
  --window.leaving;
  window.bytes -= active.bytes;
  if (active.stage == ActiveJob::Stage::kRecorded) {
    window.recorded.erase(std::ranges::find(window.recorded, active.job->number));
    return;
  }
  if (!has_room()) dispatcher_.resume();
  leaving_bytes_ -= active.bytes;
}

void ActiveJobs::follow_queues() {
  for (auto entry = jobs_.begin(); entry != jobs_.end(); ++entry) {
    ActiveJob& active = entry.value();
    Lane& lane = queues_.lane(active.job->lane);
    queues_.settle(lane);
    --active.share->held;
    active.share = &dispatcher_.share(active.job->dispatch->consumer, *lane.queue);
    ++active.share->held;
  }
}

void ActiveJobs::repeat_order(const Now& now, std::uint64_t number) {
  ordered_.insert(number);
  orders_at_ = now.mono;
}

void ActiveJobs::send_orders(Turn& turn) {
  if (turn.mono < orders_at_) return;
  orders_at_ = ordered_.empty() ? kNever : turn.mono + kOrderAgain;
  for (const auto number : ordered_) {
    const ActiveJob& active = at(number);
    Order order = order_for(turn, *active.job);
    if (active.revoked) order.say = Order::Say::kOver;
    order.doubts = active.stage == ActiveJob::Stage::kDetached;
    // A stop must be durable before the handler acts on it, or a restart could forget the stop.
    const auto after = order.say == Order::Say::kStop ? turn.after(active.job->level) : After{};
    turn.send(active.job->dispatch->consumer, wire::Lane::kData, to_message(order), after);
  }
}

void ActiveJobs::follow_wait(std::uint64_t run, const JobId& awaited) {
  if (const auto* wait = waits_.find(run); wait != nullptr && wait->awaited != awaited)
    end_wait(run);
  if (awaited.is_zero()) return;
  if (const auto place = at(run).shared_place) shared_places_.close(place);
  waits_.begin(run, awaited);
  waits_.set_due(run);
}

void ActiveJobs::leave_waits(std::uint64_t run) {
  for (const auto waiter : waits_.waiting_for(run)) {
    end_loans(waiter);
    waits_.set_runner(waiter, 0);
    waits_.set_due(waiter);
  }
  if (waits_.find(run) != nullptr) end_wait(run);
  waits_.forget(run);
}

void ActiveJobs::dissolve_places() {
  for (const auto& [run, wait] : waits_.all()) end_loans(run);
  shared_places_.dissolve();
}

// The runner of `run`, and the runners below that one, count like any other run from now on.
void ActiveJobs::end_loans(std::uint64_t run) {
  std::set<std::uint64_t> seen;
  for (auto* wait = waits_.find(run);
       wait != nullptr && wait->runner != 0 && seen.insert(wait->runner).second;
       wait = waits_.find(wait->runner)) {
    const ActiveJob& runner = at(wait->runner);
    if (std::exchange(wait->lends_in_queue, false)) queues_.repay(queues_.lane(runner.job->lane));
    if (std::exchange(wait->lends_at_node, false)) dispatcher_.hold(*runner.share);
  }
}

void ActiveJobs::end_wait(std::uint64_t run) {
  end_loans(run);
  waits_.end(run);
}

}  // namespace headrace::job
