#include "core/job/owner/lifecycle/fact_applier.h"

#include "core/base/invariant.h"

namespace headrace::job {
namespace {

constexpr std::size_t kAppliedAtOnce = 2'048;  // Jobs in a step.
// Each pass may read the same segments, so many facts must share a pass.
constexpr std::size_t kFactsInPass = 32'768;
constexpr Millis kReviewFactsEvery{50};
constexpr Millis kApplyAgainAfter{1'000};

}  // namespace

MonoTime FactApplier::next_timer(const Now& now) const {
  // A pass that ended during its reads would confirm a fact before its jobs have changed.
  if (open_reads_ > 0) return kNever;
  if (!pass_.empty() || !facts_.to_apply().empty()) return now.mono;
  MonoTime next = facts_.next_release();
  if (!blocked_.empty() || !table_.unaccepted_roots().empty()) next = std::min(next, review_at_);
  if (const auto& deadlines = table_.deadlines(); !deadlines.empty()) {
    next = std::min(next, wake_time(now.mono, now.wall.time_since_epoch(),
                                    deadlines.begin()->first.time_since_epoch()));
  }
  return std::max(next, now.mono);
}

void FactApplier::end_turn(Turn& turn) {
  if (turn.mono < next_timer(turn)) return;
  if (segments_.empty()) end_pass();
  facts_.release_overdue(turn);
  if (review_at_ <= turn.mono) review(turn);
  auto& deadlines = table_.deadlines();
  while (open_reads_ < kAppliedAtOnce && !deadlines.empty() &&
         deadlines.begin()->first <= turn.wall)
    fetch(turn, deadlines.extract(deadlines.begin()).value().second);
  if (pass_.empty()) begin_pass();
  segments_.empty() ? end_pass() : read_segments(turn);
}

void FactApplier::begin_pass() {
  SegmentIndex& index = storage_.journal().segments();
  for (auto& waiting = facts_.to_apply(); !waiting.empty() && pass_.size() < kFactsInPass;) {
    const FactKey& key = *pass_.insert(waiting.extract(waiting.begin())).position;
    // A failed part covers only the jobs below one parent, and the whole workflow may be far
    // larger.
    const JobId& id = key.kind == FactKind::kPartFailed ? key.scope : key.root;
    index.workflows().each(id, [&](std::uint64_t segment) {
      if (index.has_unfinished(segment)) segments_.insert(segment);
    });
  }
}

void FactApplier::read_segments(Turn& turn) {
  std::vector<std::uint64_t> segments;
  while (!segments_.empty() && segments.size() < kAppliedAtOnce / kSegmentJobs)
    segments.push_back(segments_.extract(segments_.begin()).value());
  ++open_reads_;
  turn.read([this, segments](const Snapshot& snapshot) -> Continuation {
    JobReader reader(snapshot);
    std::vector<std::uint64_t> numbers;
    bool good = true;
    for (const auto segment : segments) {
      reader.segment(segment).each([&](const Standing& job, BytesView) {
        if (job.in_workflow() && !is_terminal(job.state)) numbers.push_back(job.number);
      });
      good &= reader.status().has_value();
    }
    return [this, numbers, good](Turn& later) {
      --open_reads_;
      for (const auto number : numbers) fetch(later, number);
      if (good) return;
      later.found_damage();
      // The unread jobs may be covered, so no fact of this pass may be confirmed yet.
      for (const FactKey& key : pass_) blocked_[key] = 0;
      review_at_ = later.mono + kApplyAgainAfter;
    };
  });
}

void FactApplier::end_pass() {
  for (const FactKey& key : std::exchange(pass_, {})) {
    if (auto* entry = facts_.find(key))
      entry->is_applied = !blocked_.contains(key) && !facts_.to_apply().contains(key);
  }
}

// Many roots can wait during a partition, so the pause grows with their number.
void FactApplier::review(Turn& turn) {
  const auto& roots = table_.unaccepted_roots();
  review_at_ = turn.mono + kReviewFactsEvery + Millis{(roots.size() + blocked_.size()) / 200};
  std::erase_if(blocked_, [this](const auto& one) {
    // A refused job comes back unchanged, so the fact is applied again once its transfer has ended.
    if (waiting_.outgoing().contains(one.second)) return false;
    if (auto* entry = facts_.find(one.first)) facts_.apply_again(*entry);
    return true;
  });
  for (auto at = roots.begin(); at != roots.end() && open_reads_ < kAppliedAtOnce; ++at) {
    if (!is_at_home(*at)) continue;
    ++open_reads_;
    storage_.look_up(table_.find_parent(*at)->id,
                     [this, number = *at](Turn& later, const auto& found) {
                       judge_root(later, number, found ? found->job : nullptr);
                     });
  }
}

// Another add can have brought the same root while this root was on its way to another owner.
void FactApplier::judge_root(Turn& turn, std::uint64_t number, const JobPtr& holder_of_id) {
  fetcher_.fetch(
      turn, number, [this, other = holder_of_id](Turn& later, const Result<JobPtr>& found) {
        --open_reads_;
        if (!found || !is_at_home((*found)->number)) return;
        const JobPtr& root = *found;
        if (other && other->add() != root->add() && !other->extended->moved &&
            have_same_content(*other, *root))
          table_.on_duplicate(later, *root);
        if (finisher_.end_if_stopped(later, root) || finisher_.drop_if_key_lost(later, root))
          return;
        facts_.declare(later, facts_.fact_about(*root, FactKind::kAccepted));
        apply(later, root);
      });
}

bool FactApplier::is_at_home(std::uint64_t root) const {
  return table_.unaccepted_roots().contains(root) && !waiting_.outgoing().contains(root) &&
         queues_.settled() && !queues_.is_held() &&
         queues_.lane(table_.find_parent(root)->lane).queue->halted.empty();
}

void FactApplier::fetch(Turn& turn, std::uint64_t number) {
  ++open_reads_;
  fetcher_.fetch(turn, number, [this, number](Turn& later, const Result<JobPtr>& job) {
    --open_reads_;
    if (job) return is_terminal((*job)->state) ? void() : apply(later, *job);
    if (job.error().code == Code::kNotFound) return;
    waiting_.cache().tell(later, job.error());
    for (const FactKey& key : pass_) blocked_[key] = 0;
    // The job's deadline may have caused this read, and would otherwise never fire again.
    table_.deadlines().emplace(later.wall + kApplyAgainAfter, number);
    review_at_ = later.mono + kApplyAgainAfter;
  });
}

void FactApplier::apply(Turn& turn, const JobPtr& job) {
  const FactKind cause = facts_.cause_of_stop(turn, *job);
  const auto covering = facts_.covering(*job);
  const bool is_frozen = waiting_.outgoing().contains(job->number);
  // The clock may have been set back since the timer fired.
  if (const auto& deadline = job->link->deadline; deadline && (is_frozen || turn.wall < *deadline))
    table_.deadlines().emplace(turn.wall < *deadline ? *deadline : turn.wall + kApplyAgainAfter,
                               job->number);
  FactTable::Entry* kill = nullptr;
  for (FactTable::Entry* entry : covering) {
    const auto& after = entry->fact.kill_after;
    // Confirming now would miss this job, which may arrive at an owner that does not know the fact.
    if (is_frozen) blocked_[entry->fact.key] = job->number;
    // A stop that was applied before has ordered its kill already. Of several new stops, the most
    // urgent wins.
    if (after && !entry->is_applied && (kill == nullptr || after <= kill->fact.kill_after))
      kill = entry;
  }
  const bool is_stopping = job->waits() && job->extended->ends_as;  // Its fact may be deleted.
  if (is_frozen && is_stopping && cause == FactKind::kNone)
    table_.deadlines().emplace(turn.wall + kApplyAgainAfter, job->number);
  if (is_frozen) return;
  if (cause != FactKind::kNone || is_stopping) {
    const auto killed =
        changer_.obey_stop(turn, job, kill != nullptr ? kill->fact.kill_after : std::nullopt);
    if (!killed && kill != nullptr) kill->refused_kill = killed.error().message;
  } else if (!covering.empty()) {
    table_.on_accepted(*job);
    storage_.write(turn, *job);
    fetcher_.on_amended(job);
    waiting_.on_accepted(turn, job->number);
  }
}

void FactApplier::invariants() const {
  for (const auto& [key, entry] : facts_.all()) {
    HEADRACE_INVARIANT(
        entry.is_applied || facts_.to_apply().contains(key) || pass_.contains(key) ||
            blocked_.contains(key) || facts_.unreleased().contains(key),
        "A fact that is not applied yet waits for a pass, a transfer or its release.");
  }
}

}  // namespace headrace::job
