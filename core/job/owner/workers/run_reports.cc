#include "core/job/owner/workers/run_reports.h"

#include "core/job/limited.h"

namespace headrace::job {

void RunReports::on_report(Turn& turn, const NodeId& from, Report report) {
  resume(turn, from, {report.number, report.token});
  ActiveJob* active = active_.find_current({report.number, report.token});
  if (active == nullptr || active->revoked || active->job->dispatch->consumer != from)
    return end_run(turn, from, {report.number, report.token}, /*only_to_kill=*/false);
  active_.leases().renew(turn, *active);
  Window* window = active->window;
  if (window != nullptr && report.is_fenced && report.sent > window->report_sent) {
    window->report_sent = report.sent;
    window->report_heard = turn.mono;
  }
  Order order = order_for(turn, *active->job);
  order.sent = report.sent;
  Queue& queue = *queues_.lane(active->job->lane).queue;
  if (report.asks_start && queue.spec.interval != Nanos{}) {
    const auto wait = std::chrono::ceil<Micros>(queues_.book_start(queue, turn.mono));
    order.wait = static_cast<std::uint64_t>(wait.count());
    if (wait > kLongestStartWait) return turn.send(from, wire::Lane::kControl, to_message(order));
  }
  After after = record(turn, *active, report);
  // As in ActiveJobs::send_orders(), a stop must be durable before the consumer acts on it.
  if (order.say == Order::Say::kStop) after = turn.after(active->job->level);
  active_.follow_wait(report.number, report.awaited);
  order.stalled = window != nullptr && active_.waits().is_stalled(report.number);
  order.serial = report.notes ? report.serial : 0;
  turn.send(from, wire::Lane::kControl, to_message(order), after);
}

void RunReports::end_run(Turn& turn, const NodeId& node, const wire::JobClaim& run,
                         bool only_to_kill) {
  const auto send = [node, run, only_to_kill](Turn& later, const Result<JobPtr>& job) {
    Order order{run.job_number, run.token, Order::Say::kOver};
    if (job && is_terminal((*job)->state) && (*job)->extended->lapsed.token == run.token)
      order.kill_in = time_to_kill(later, **job);
    if (only_to_kill && !order.kill_in) return;
    // As in ActiveJobs::send_orders(), a stop must be durable before the consumer acts on it.
    later.send(node, wire::Lane::kControl, to_message(order),
               order.kill_in ? later.after((*job)->level) : After{});
  };
  const ActiveJob* active = active_.find(run.job_number);
  active != nullptr ? send(turn, active->job) : fetcher_.fetch(turn, run.job_number, send);
}

// Notes that the job runs, and stores what the report says. Returns what the answer must wait for.
After RunReports::record(Turn& turn, ActiveJob& active, Report& report) {
  Job& job = *active.job;
  active.may_run = true;
  active.purged_until = {};
  active.will_be_killed |= report.will_be_killed;
  if (report.exceeded_limit != 0) active.exceeded_limit = bounded_millis(report.exceeded_limit);
  if (report.notes && report.serial > active.notes_serial) {
    active.notes_serial = report.serial;
    storage_.set_notes(turn, job, std::move(*report.notes));
    notifier_.notify(turn, News::kProgress, job);
  }
  if (job.extended->alone) job.extended.edit().granted = true;
  const bool freed =
      job.extras->unique_until == UniqueUntil::kStarted && storage_.unique_keys().release(job);
  if (!job.extended->alone && !report.notes && !freed) return {};
  // A repeated report is written too, because its answer must not pass the first one's commit.
  storage_.write(turn, job);
  return turn.after(job.level);
}

void RunReports::resume(Turn& turn, const JobPtr& job) {
  const auto number = job->number;
  Lane& lane = queues_.lane(job->lane);
  if (!queues_.settled()) queues_.settle(lane);
  const bool being_packed = fetcher_.is_tracking() && !lane.queue->halted.empty();
  if (!waiting_.contains(*job) || waiting_.timers().is_set_aside(number) || being_packed ||
      is_limited(lane))
    return;

  waiting_.remove(*job);
  queues_.start_out_of_turn(lane);
  dispatcher_.resume();
  job->dispatch = job->extended->lapsed;
  job->dispatch->deliveries = job->deliveries;
  // The store does not have the start of a lapsed dispatch.
  if (job->dispatch->started == WallTime{}) job->dispatch->started = turn.wall;
  reopen_delivery(*job);
  storage_.write(turn, *job);
  fetcher_.on_changed(job);

  ActiveJob& active = active_.add_detached(turn, job, number, turn.mono + job->extended->lease);
  active.may_run = active.early = true;
  active_.repeat_order(turn, number);
}

// The delivery that was logged as lost goes on, so its entry leaves the log.
void RunReports::reopen_delivery(Job& job) {
  if (job.delivery_log->entries.empty()) return;
  const JobDelivery& last = job.delivery_log->entries.back();
  const bool lost =
      last.outcome == DeliveryOutcome::kLost || last.outcome == DeliveryOutcome::kCrashed;
  if (!lost || last.node != job.dispatch->consumer) return;
  job.dispatch->started = last.started;
  job.delivery_log.edit().entries.pop_back();
  if (job.stored()) storage_.journal().put_errors(job);
}

}  // namespace headrace::job
