// Runs of which the owner hears more than their end: their reports, and the orders that answer them.
#include "core/job/owner/job_owner.h"

namespace headrace::job {
namespace {

constexpr Millis kOrderAgain{1000};

Order order_for(const Job& job) {
  return {job.number, job.dispatch->token,
          job.extended->ends_as ? Order::Say::kStop : Order::Say::kGoOn};
}

}  // namespace

void JobOwner::on_report(Turn& turn, const NodeId& from, Report report) {
  resume_lapsed(turn, from, {report.number, report.token});
  Active* active = current({report.number, report.token});
  if (active == nullptr || active->revoked || active->job->dispatch->consumer != from) {
    return turn.send(from, wire::Lane::kControl,
                     to_message(Order{report.number, report.token, Order::Say::kOver}));
  }
  Job& job = *active->job;
  active->window != nullptr ? heard(turn, *active->window) : renew(turn, *active);
  if (Window* window = active->window;
      window != nullptr && report.takes_grants && report.sent > window->report_sent) {
    window->report_sent = report.sent;
    window->report_heard = turn.mono;
  }
  Order order = order_for(job);
  order.sent = report.sent;
  if (Queue& queue = *queues_.lane(job.lane).queue;
      report.asks_start && queue.spec.interval != Nanos{}) {
    const auto wait = std::chrono::ceil<Micros>(queues_.book_start(queue, turn.mono));
    order.wait = static_cast<std::uint64_t>(wait.count());
    if (wait > kLongestStartWait) return turn.send(from, wire::Lane::kControl, to_message(order));
  }
  active->may_run = true;
  active->purged_until = {};
  active->will_be_killed |= report.will_be_killed;
  if (report.exceeded_limit != 0)
    active->exceeded_limit =
        Millis{std::min<std::uint64_t>(report.exceeded_limit, Millis{kLongestDuration}.count())};
  const bool news = report.notes && report.serial > active->notes_serial;
  if (news) {
    active->notes_serial = report.serial;
    take_notes(turn, job, std::move(*report.notes));
    notify(turn, News::kProgress, job);
  }
  After after;
  if (job.extended->alone) job.extended.edit().granted = true;
  const bool freed = job.extras->unique_until == UniqueUntil::kStarted && unique_.release(job);
  if (job.extended->alone || report.notes || freed) {
    record(turn, job);  // for a repeat, too: its answer must not pass the first one's commit
    after = turn.after(job.level);
  }
  follow_wait(job.number, report.awaited);
  order.stalled =
      active->window != nullptr && active->window->takes_level && waits_.is_stalled(job.number);
  order.serial = report.notes ? report.serial : 0;
  turn.send(from, wire::Lane::kControl, to_message(order), after);
}

// To be followed by its standing.
void JobOwner::take_notes(Turn& turn, Job& job, Notes notes) {
  notes.heard = turn.wall;
  job.notes.edit() = std::move(notes);
  if (job.stored()) journal_.put_notes(job);
}

// It stays ACTIVE, and keeps its place, for as long as its handler may run.
void JobOwner::stop_run(Turn& turn, Active& active, JobState state) {
  Job& job = *active.job;
  job.extended.edit().ends_as = state;
  if (!active.may_run) return take_back(turn, job.number);
  record(turn, job);
  keep_ordering(turn, job);
}

void JobOwner::keep_ordering(const Now& now, const Job& job) {
  ordered_.insert(job.number);
  orders_at_ = now.mono;
}

void JobOwner::send_orders(Turn& turn) {
  if (turn.mono < orders_at_) return;
  orders_at_ = ordered_.empty() ? kNever : turn.mono + kOrderAgain;
  for (const auto number : ordered_) {
    const Active& active = active_.at(number);
    if (active.window != nullptr && !active.window->takes_orders) continue;
    Order order = order_for(*active.job);
    if (active.revoked) order.say = Order::Say::kOver;
    order.doubts = active.stage == Stage::kDetached;
    // A handler that broke off must not find the stop forgotten.
    const auto after = order.say == Order::Say::kStop ? turn.after(active.job->level) : After{};
    turn.send(active.job->dispatch->consumer, wire::Lane::kData, to_message(order), after);
  }
}

}  // namespace headrace::job
