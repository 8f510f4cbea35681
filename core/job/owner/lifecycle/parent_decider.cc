#include "core/job/owner/lifecycle/parent_decider.h"

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/job_store/outcome_rows.h"

namespace headrace::job {
namespace {

constexpr std::size_t kDecisionsAtOnce = 1'024;
constexpr Millis kDecideAgainAfter{250};

std::string how_part_ended(const PartOutcome& part) {
  return "job " + part.id.hex() + " ended " + std::string(to_string(part.state)) +
         (part.body.empty() ? "" : ": " + part.body);
}

// In a chain, each error quotes the one before it, and the limit would cut off the cause.
std::string why_parts_failed(const PartsWait& wait, std::uint32_t count, const PartOutcome& first) {
  constexpr std::string_view kCause = "; the first cause: ";
  const auto quoted = first.state == JobState::kError ? first.body.find(kCause) : Bytes::npos;
  const auto cause =
      quoted == Bytes::npos ? how_part_ended(first) : first.body.substr(quoted + kCause.size());
  const auto what = wait.mode == PartsMode::kTakeOver ? "the workflow that it returned"
                    : wait.parts == 1
                        ? "the job that it waited for"
                        : std::to_string(count) + " of its " + count_of(wait.parts, "part");
  return fit_text(what + " did not succeed" + std::string(kCause) + cause, limits::kErrorBytes);
}

}  // namespace

MonoTime ParentDecider::next_timer(const Now& now) const {
  if (open_ > 0) return kNever;
  return table_.complete_parents().empty() ? retry_at_ : now.mono;
}

void ParentDecider::end_turn(Turn& turn) {
  if (turn.mono < next_timer(turn)) return;
  auto& complete = table_.complete_parents();
  if (retry_at_ <= turn.mono) {
    retry_at_ = kNever;
    complete.merge(std::exchange(postponed_, {}));
  }
  std::vector<Decision> decisions;
  bool needs_outcomes = false;
  for (auto left = kDecisionsAtOnce; left > 0 && !complete.empty(); --left) {
    const auto number = complete.extract(complete.begin()).value();
    if (!table_.is_complete(number)) continue;
    if (may_decide(number)) {
      needs_outcomes |= decisions.emplace_back(prepare(number)).index.has_value();
    } else {
      postpone(turn, number);
    }
  }
  needs_outcomes ? read_outcomes(turn, std::move(decisions))
                 : fetch_parents(turn, std::move(decisions));
}

// The jobs of a halted queue may be leaving, and the transfer would miss a job that changes.
bool ParentDecider::may_decide(std::uint64_t number) const {
  return queues_.lane(table_.find_parent(number)->lane).queue->halted.empty() &&
         !waiting_.outgoing().contains(number) && !table_.unaccepted_roots().contains(number);
}

ParentDecider::Decision ParentDecider::prepare(std::uint64_t number) const {
  const auto& parent = *table_.find_parent(number);
  const auto& entry = *table_.find(parent.key);
  Decision decision{number, parent.key, entry.version};
  if (parent.mode == PartsMode::kTakeOver) decision.index = 0;
  if (parent.mode == PartsMode::kFail && entry.outcomes.unsuccessful() > 0) {
    const auto cause =
        entry.outcomes.list_unsuccessful(parent.stops_on_failure ? entry.cause : 0, 1);
    decision.index = (cause.empty() ? entry.outcomes.list_unsuccessful(0, 1) : cause).front();
  }
  return decision;
}

void ParentDecider::read_outcomes(Turn& turn, std::vector<Decision> decisions) {
  ++open_;
  const auto all = std::make_shared<std::vector<Decision>>(std::move(decisions));
  turn.read([this, all](const Snapshot& snapshot) -> Continuation {
    OutcomeReader reader(snapshot, limits::kReadBytes);
    Result<std::size_t> read;
    for (Decision& one : *all) {
      if (one.index && read) read = reader.read(one.key, {&*one.index, 1}, one.outcome);
    }
    return [this, all, read, damage = reader.found_damage()](Turn& later) {
      --open_;
      if (!read) waiting_.cache().tell(later, read.error());
      if (damage) later.found_damage();
      // The other decisions are repeated, at once if only the budget of the read has run out.
      std::erase_if(*all, [&](const Decision& one) {
        if (!one.index || !one.outcome.empty()) return false;
        read == 0U ? void(table_.complete_parents().insert(one.number))
                   : postpone(later, one.number);
        return true;
      });
      fetch_parents(later, std::move(*all));
    };
  });
}

void ParentDecider::fetch_parents(Turn& turn, std::vector<Decision> decisions) {
  for (Decision& one : decisions) {
    ++open_;
    const auto number = one.number;
    const auto use = [this, decision = std::move(one)](Turn& later, const Result<JobPtr>& job) {
      --open_;
      if (!table_.is_complete(decision.number)) return;
      if (!job) waiting_.cache().tell(later, job.error());
      if (!job || !may_decide(decision.number)) return postpone(later, decision.number);
      // After a change, the table has listed the parent again.
      if (table_.find(decision.key)->version == decision.version) decide(later, *job, decision);
    };
    fetcher_.fetch(turn, number, use);
  }
}

void ParentDecider::decide(Turn& turn, const JobPtr& job, const Decision& decision) {
  if (finisher_.end_if_stopped(turn, job)) return;
  const PartsWait wait = *job->wait;
  const auto unsuccessful = table_.find(decision.key)->outcomes.unsuccessful();
  if (wait.mode == PartsMode::kOnError && unsuccessful == 0) {
    job->extended.edit().removed = true;
    return finisher_.cancel_waiting(turn, job, JobState::kDropped,
                                    "the job that it watched has succeeded");
  }
  if (!decision.index) return release(turn, job);
  const PartOutcome& part = decision.outcome.front();
  if (part.state != JobState::kSucceeded) {
    return finisher_.cancel_waiting(turn, job, JobState::kError,
                                    why_parts_failed(wait, unsuccessful, part));
  }
  waiting_.remove(*job);
  job->result = part.body;
  job->result_bytes = part.body.size();
  finisher_.finish(turn, job, JobState::kSucceeded);
}

// The job joins its lane through a timer, like any delayed job.
void ParentDecider::release(Turn& turn, const JobPtr& job) {
  waiting_.remove(*job);
  storage_.end_wait(*job);
  Lane& lane = queues_.lane(job->lane);
  if (!waiting_.is_delayed(turn, *job)) {
    job->due = turn.wall;
    job->stamp = storage_.time(turn);
  }
  if (job->pauses()) queues_.pause(lane);
  waiting_.add(turn, *job, lane);
  storage_.write(turn, *job);
  fetcher_.on_changed(job);
  if (!waiting_.is_delayed(turn, *job) && waiting_.cache().worth_keeping(lane, *job))
    waiting_.cache().keep(job);
}

void ParentDecider::postpone(const Now& now, std::uint64_t number) {
  postponed_.insert(number);
  retry_at_ = std::min<MonoTime>(retry_at_, now.mono + kDecideAgainAfter);
}

}  // namespace headrace::job
