#include "nodes/database/delivery.h"

#include <algorithm>
#include <set>

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "nodes/threads/poll.h"

namespace headrace::database {
namespace {

constexpr Millis kToMeetOthers{2'000};  // Other nodes may know a queue that this node does not.
constexpr Millis kAskOthersAgain{100};
constexpr Millis kReportEvery{60'000};

const DurableEvent* event_of(const Row& row) {
  return row.item ? std::get_if<DurableEvent>(&*row.item) : nullptr;
}

const Workflow* workflow_of(const Row& row) {
  return row.item ? std::get_if<Workflow>(&*row.item) : nullptr;
}

// The row's job, or the root of its workflow.
const JobSpec* job_of(const Row& row) {
  if (const auto* workflow = workflow_of(row)) return &workflow->job;
  return row.item ? std::get_if<JobSpec>(&*row.item) : nullptr;
}

std::set<std::string> queues_named_by(const Row& row) {
  std::set<std::string> names;
  for (const JobSpec* job : jobs_of(row)) names.insert(job->queue);
  names.erase("");
  return names;
}

bool is_not_found(const Result<Committed>& done) {
  return !done && done.error().code == Code::kNotFound;
}

}  // namespace

Delivery::Delivery(Node& node, const RelayOptions& options, Watchdog& watchdog,
                   std::stop_token stop)
    : node_(node),
      options_(options),
      watchdog_(watchdog),
      stop_(std::move(stop)),
      began_(runtime::mono_now()) {}

// A retained event is kept in any case, and a row's own `require` takes precedence.
bool Delivery::needs_destination(const Row& row) const {
  const auto* event = event_of(row);
  return event != nullptr && !event->require && !event->retain;
}

Result<void> Delivery::deliver(std::span<const Row> rows, RowOutcomes& verdicts) {
  while (!rows.empty()) {
    const auto before = std::ranges::find_if(rows, workflow_of) - rows.begin();
    const auto count = std::max<std::size_t>(static_cast<std::size_t>(before), 1);
    if (auto done = deliver_together(rows.first(count), verdicts); !done) return done;
    rows = rows.subspan(count);
  }
  return {};
}

Result<void> Delivery::deliver_together(std::span<const Row> rows, RowOutcomes& verdicts) {
  // A queue or a registration may be unknown only because the node has just started.
  auto done = store_patiently(rows, began_ + kToMeetOthers);
  if (is_not_found(done) && options_.create_queues && rows.size() == 1)
    done = store_in_new_queues(rows[0], done.error());
  if (is_not_found(done) && stop_.stop_requested()) return fail(done.error());
  if (done) {
    judge(rows, *done, verdicts);
    return {};
  }
  const Code code = done.error().code;
  const bool rows_fault =
      code == Code::kInvalid || (code == Code::kNotFound && node_.wait_ready(Millis{0}));
  if (rows.size() > 1 && (rows_fault || code == Code::kFull)) {
    const auto half = rows.size() / 2;
    return deliver_together(rows.first(half), verdicts).and_then([&] {
      return deliver_together(rows.subspan(half), verdicts);
    });
  }
  if (!rows_fault) return fail(done.error());
  auto why = done.error().message;
  const auto or_give_up =
      ", or set the state of row " + std::to_string(rows[0].key.seq) + " to 'DEAD'";
  // A worker may yet create the queue, and the later rows for that queue must not go first then.
  if (done.error().reason == Reason::kNoSuchQueue)
    return fail(code, Reason::kNoSuchQueue, why + ". Create the queue" + or_give_up);
  if (code == Code::kNotFound && needs_destination(rows[0])) {
    why = "no durable registration wants the event at " + shown(event_of(rows[0])->topic);
    if (options_.no_destination == NoDestination::kWait)
      return fail(code, why + ". Start its subscriber" + or_give_up);
  }
  verdicts.dead.push_back({rows[0].key, printable(why)});
  return {};
}

// Returns `refusal` if the row names no queue, and adds the cause if a queue cannot be created.
Result<Committed> Delivery::store_in_new_queues(const Row& row, const Error& refusal) {
  const auto names = queues_named_by(row);
  if (names.empty() || !node_.wait_ready(Millis{0})) return fail(refusal);
  for (const std::string& name : names) {
    const auto created = node_.queues().declare(name, {}, false, Millis{0});
    if (created) continue;
    const Code code = created.error().code;
    const bool lasts = code == Code::kInvalid || code == Code::kFull || code == Code::kForbidden;
    if (!lasts) return fail(created.error());
    return fail(refusal.code, refusal.reason,
                "cannot create the queue " + shown(name) + ": " + created.error().message);
  }
  return store_patiently({&row, 1}, runtime::mono_now() + kToMeetOthers);
}

// Tries again while a queue or a registration is unknown, because another node may know it.
Result<Committed> Delivery::store_patiently(std::span<const Row> rows, MonoTime until) {
  Result<Committed> done;
  runtime::Poll(kAskOthersAgain, until).until([&] {
    return !is_not_found(done = store(rows)) || stop_.stop_requested();
  });
  return done;
}

Result<Committed> Delivery::store(std::span<const Row> rows) {
  auto all = node_.transaction();
  if (!all) return fail(all.error());
  for (const Row& row : rows) {  // commit() reports the errors of these calls.
    if (options_.no_destination == NoDestination::kDrop && needs_destination(row)) {
      DurableEvent event = *event_of(row);
      event.require = 0;
      static_cast<void>(all->publish(event));
    } else if (const auto* event = event_of(row)) {
      static_cast<void>(all->publish(*event));
    } else if (const auto* workflow = workflow_of(row)) {
      static_cast<void>(all->add_workflow(*workflow));
    } else if (row.item) {
      static_cast<void>(all->add(std::get<JobSpec>(*row.item)));
    }
  }
  return watchdog_.watch("its node to store a batch", -1, [&] {
    return control::commit(*all, runtime::transfer_deadline(options_.lease / 2),
                           options_.no_destination == NoDestination::kKeep);
  });
}

void Delivery::judge(std::span<const Row> rows, const Committed& committed, RowOutcomes& verdicts) {
  const auto count = [](Tally& tally, const DurableEvent& event) {
    if (tally.events++ == 0) tally.first_topic = event.topic;
  };
  for (std::size_t events = 0, jobs = 0; const Row& row : rows) {
    if (!row.item) {
      verdicts.dead.push_back({row.key, printable(row.item.error().message)});
    } else if (const auto* event = event_of(row)) {
      const Stored& stored = committed.events.at(events++);
      if (stored.repeated) count(repeated_, *event);
      verdicts.sent.push_back(row.key);
    } else if (const JobId id = committed.jobs.at(jobs++); id != job_of(row)->id) {
      verdicts.duplicates.push_back({row.key, id.hex()});
    } else {
      verdicts.sent.push_back(row.key);
    }
  }
}

void Delivery::report(bool finally) {
  const auto tell = [&, now = runtime::mono_now()](Tally& tally, LogCode code, const char* why) {
    if (tally.events == 0 || (!finally && now < tally.report_at)) return;
    options_.note(code, std::to_string(tally.events) +
                            (tally.events == 1 ? " event (at " : " events (the first at ") +
                            shown(tally.first_topic) + ") " + why);
    tally = {.report_at = now + kReportEvery};
  };
  tell(repeated_, LogCode::info("relay.events_repeated"),
       "had been stored within the last ten minutes, so the node did not store a second copy. To "
       "send an event again, give its row a new id");
}

}  // namespace headrace::database
