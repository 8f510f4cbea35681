#include "core/engine/move_report.h"

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/context/owner_name.h"
#include "core/engine/store_parts.h"

namespace headrace {
namespace {

std::string name_running_jobs(const std::vector<job::RunningJob>& jobs) {
  constexpr std::size_t kNamed = 5;
  std::string ids;
  for (std::size_t i = 0; i < std::min(jobs.size(), kNamed); ++i)
    ids += (i == 0 ? "" : ", ") + jobs[i].id.hex();
  if (jobs.size() > kNamed) ids += " and " + std::to_string(jobs.size() - kNamed) + " more";
  return count_of(jobs.size(), "running job") + " (" + ids + ")";
}

void add_moving(call::MoveReport& report, std::uint64_t count, const std::string& what) {
  report.moving += count;
  if (count > 0 && report.awaited.empty()) report.awaited = what;
}

void report_queue(const StoreParts& parts, const job::Queue& queue, call::MoveReport& report) {
  using State = JobTransfer::Departure::State;
  const auto departure = parts.job_transfer->departure(parts.node.turn, queue);
  const auto name = "queue " + queue.spec.name;
  const auto waiting = count_of(queue.length(), "waiting job");
  if (departure.state == State::kMoving) {
    add_moving(report, std::max<std::uint64_t>(queue.length(), 1),
               name + (departure.trouble.empty() ? "" : ": " + departure.trouble));
  } else if (departure.state == State::kStalled) {
    report.stays.push_back(waiting + " of " + name + ": " + queue.halted);
  }
  if (queue.running == 0) return;
  const bool holds_others = departure.state != State::kMoving && departure.state != State::kStalled;
  const auto running = parts.owner->exporter().running_jobs(queue);
  report.stays.push_back(name_running_jobs(running) + " of " + name +
                         (holds_others && queue.length() > 0
                              ? ", and " + waiting + " that will move when the runs have ended"
                              : ""));
}

// Inboxes belong to this node. The dead letters that are left when nothing moves any more stay too.
void report_events(const StoreParts& parts, call::MoveReport& report) {
  const OutboxInfo outbox = parts.relay->info(parts.node.turn.mono);
  const auto moving = parts.job_transfer->mover().events_left();
  add_moving(report, moving + outbox.unrouted, "durable events");
  const auto at_node = " --node " + shell_word(parts.node.config.name) + "`";
  if (outbox.unmatched > 0) {
    report.stays.push_back(count_of(outbox.unmatched, "durable event") +
                           " without a matching registration: register a receiver, or delete with "
                           "`headrace outbox drop '>/unmatched'" +
                           at_node);
  }
  std::uint64_t outgoing = 0;
  for (const DestinationInfo& one : outbox.destinations) {
    if (one.dead > 0 && (one.inbox || moving == 0)) {
      report.stays.push_back(count_of(one.dead, "DEAD durable event") + " for " + one.label() +
                             ": deliver again with `headrace outbox retry " +
                             shell_word(one.label()) + at_node);
    }
    if (one.node != parts.node.config.id && one.paused && one.pending > 0) {
      report.stays.push_back(count_of(one.pending, "durable event") + " for " + one.label() +
                             ", whose stream is paused or frozen: continue with " +
                             "`headrace outbox resume " + shell_word(one.label()) + at_node);
    } else if (one.node != parts.node.config.id) {
      outgoing += one.pending;
    } else if (one.pending > 0) {
      report.stays.push_back(count_of(one.pending, "durable event") + " for " + one.label() +
                             ", which is a registration of this node");
    }
  }
  if (outgoing <= moving) return;
  report.stays.push_back(count_of(outgoing - moving, "durable event") +
                         " for other nodes: see `headrace outbox list" + at_node);
}

}  // namespace

call::MoveReport report_move(const StoreParts& parts) {
  const Now& now = parts.node.turn;
  call::MoveReport report{.to = parts.router.routing().owner_of_new_jobs()};
  if (is_node_name(parts.node.config.owner))
    report.named_owner = fit_text(parts.node.config.owner, limits::kNameBytes);
  if (report.to == parts.node.config.id) report.to = {};
  if (report.to.is_zero()) return report;
  for (const auto& [name, spec] : parts.owner->queues().all())
    report_queue(parts, parts.owner->queue(spec), report);
  StoreMover& mover = parts.job_transfer->mover();
  if (parts.job_transfer->keys_must_follow(now))
    add_moving(report, parts.owner->exporter().keys_with_window(), "unique keys");
  report_events(parts, report);
  const auto failures = mover.finished_left(now);
  add_moving(report, failures, "failed jobs");
  if (!mover.trouble().empty()) report.awaited += ": " + mover.trouble();
  if (const auto kept = parts.owner->exporter().failures(now).kept; kept > failures) {
    report.stays.push_back(count_of(kept - failures, "failed job") +
                           (mover.target().history != HistoryMover::Scope::kNothing
                                ? " whose data is damaged"
                                : ", which only a replica set would take"));
  }
  add_moving(report, parts.scheduler->homed_here(), "schedules");
  const JobTransfer& transfer = *parts.job_transfer;
  report.id_pages = transfer.ids().full_pages();
  if (report.moving == 0 && (transfer.owes_ids() || !transfer.has_handed_over(report.to)))
    add_moving(report, 1, "its queues and the IDs of its jobs" + transfer.ids().trouble());
  if (const auto good = transfer.check_batch(report.to); !good && report.moving > 0)
    report.awaited = "its work: " + good.error().message;

  report.awaited = fit_text(report.awaited, limits::kErrorBytes);
  if (const auto most = call::MoveReport::kMostLines; report.stays.size() > most) {
    report.stays[most - 1] = std::to_string(report.stays.size() - most + 1) + " further items";
    report.stays.resize(most);
  }
  for (std::string& line : report.stays) line = fit_text(line, limits::kErrorBytes);
  return report;
}

}  // namespace headrace
