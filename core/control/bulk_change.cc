#include "core/control/bulk_change.h"

#include <algorithm>
#include <unordered_map>

#include "core/base/backoff.h"
#include "core/base/utf8.h"
#include "core/control/job_scan.h"
#include "core/control/selected_parents.h"
#include "headrace/limits/fields.h"

namespace headrace::control {
namespace {

constexpr Backoff kPausesForMovingJobs{Millis{20}, Millis{1'000}};

bool names_delayed_jobs(const JobFilter& filter) {
  return filter.state == JobState::kDelayed ||
         std::ranges::count(filter.states, JobState::kDelayed) > 0;
}

bool selects_delayed_jobs(const JobFilter& filter) {
  return names_delayed_jobs(filter) || (!filter.state && filter.states.empty() && !filter.failed);
}

// The jobs of a workflow that have one topic or one queue also have one owner.
bool selects_parents_elsewhere(const JobFilter& filter) {
  return selects_delayed_jobs(filter) && filter.queue.empty() && !Topic::parse(filter.topic);
}

// Stops those `open` workflows again whose roots an earlier call with `filter` may have ended.
// That call may have left a stop unconfirmed.
Result<void> resume_stops(CallChannel& ask, JobFilter filter, const std::set<JobId>& open,
                          const ChangeOptions& options, std::vector<OwnerInfo>& away) {
  if (open.empty()) return {};
  filter.state.reset();
  filter.states = {JobState::kStopped, JobState::kDropped};
  WorkflowStops stops(ask, options);
  Result<void> good;
  const auto note = [&](const JobInfo& job) -> std::optional<How> {
    if (good && is_root_with_open_parts(job) && open.contains(job.workflow.value_or(job.id)))
      good = stops.add_finished({&job});
    return std::nullopt;
  };
  return change_all(ask, std::move(filter), note, Scope::kOnePass).and_then([&](const JobTally&) {
    return good ? stops.finish(&away) : good;
  });
}

// One change by filter. At one owner, the change is a single scan.
//
// With several owners, a first scan lists the jobs, and later scans change only those jobs. This
// rule spares new jobs and the effects of the change, such as a copy that has failed again, without
// comparing clocks. An owner refuses the jobs that it has sent away, so such a refusal causes another
// scan.
class ChangePasses final {
 public:
  ChangePasses(CallChannel& ask, const JobFilter& filter, const Choose& choose, Scope scope,
               const ChangeOptions& options)
      : ask_(ask), filter_(filter), choose_(choose), scope_(scope), options_(options) {}

  Result<void> run() {
    auto good = covers_several_owners().and_then([this](bool several) {
      follows_moves_ = several;
      return several ? change_listed_jobs() : change(choose_);
    });
    if (good && scope_ == Scope::kWorkflows) good = stop_workflows();
    if (!good || !may_have_missed_jobs_) return good;
    return fail(Code::kTimeout,
                "jobs kept moving between the stores, so the call may have missed some of "
                "them; repeat the call");
  }
  JobTally& tally() { return tally_; }

 private:
  struct Chosen {
    std::optional<How> tried{};
    std::optional<WallTime> started{};  // At that try.
  };

  Result<bool> covers_several_owners() {
    if (scope_ == Scope::kOnePass || !(filter_.everywhere || filter_.cluster_queues)) return false;
    std::size_t owners = 0;
    const auto select_nothing = [](JobQuery& query) {
      query.detail = JobQuery::Detail::kBrief;
      query.below = 1;
    };
    const auto count = [&](const JobQuery&, const FoundJobs&) {
      ++owners;
      return Result<void>{};
    };
    return search_owners(ask_, {filter_, select_nothing, count}).map([&](const Uncovered& rest) {
      return owners + rest.away.size() > 1;
    });
  }

  Result<void> change_listed_jobs() {
    auto good = list(filter_);
    const MonoTime deadline = ask_.deadline_after(ask_.timeout());
    for (unsigned pauses = 0; good && !chosen_.empty();) {
      good = change([this](const JobInfo& job) { return choose_again(job); });
      const bool has_refused_parts = parents_.take_refusals();
      if (!changer_.take_moving_jobs() && !has_refused_parts) break;
      // Only a JobChange waits for jobs that may have been sent to an offline owner.
      const bool waits = ask_.now() < deadline &&
                         (tally_.away.empty() || std::holds_alternative<JobChange>(options_));
      if (!good || (!waits && pauses > 0)) break;
      ask_.pause(kPausesForMovingJobs.after_pauses(pauses++));
    }
    return good;
  }

  Result<void> list(const JobFilter& filter) {
    return scan(filter, [this](const std::vector<JobInfo>& jobs) -> Result<bool> {
      for (const Choice& choice : choices_among(jobs, choose_)) {
        if (follows_moves_) chosen_.try_emplace(choice.job->id);
        if (scope_ == Scope::kWorkflows) parents_.note(choice);
      }
      return false;
    });
  }

  Result<void> list_parents() {
    if (follows_moves_ || !selects_delayed_jobs(filter_)) return {};
    JobFilter waiting = filter_;
    waiting.state = JobState::kDelayed;
    waiting.states.clear();
    return list(waiting);
  }

  // Each scan meets the refused jobs again, so only the last scan counts them.
  Result<void> change(const Choose& choose) {
    tally_.refused = 0;
    tally_.why.clear();
    const auto change_jobs = [&](const std::vector<JobInfo>& jobs) {
      auto page = choices_among(jobs, choose);
      auto good = scope_ == Scope::kWorkflows ? parents_.end_before(page) : Result<void>{};
      if (good) good = changer_.change(page, tally_);
      return good.map([&] { return !page.empty(); });
    };
    return scan(filter_, change_jobs).and_then([this] { return changer_.retry_parts(tally_); });
  }

  Result<void> scan(const JobFilter& filter, decltype(JobScan::visit) visit) {
    const auto on_owner = [this](const NodeId& owner) { return meet_owner(owner); };
    const auto scanned = scan_jobs(ask_, {filter, follows_moves_, std::move(visit), on_owner});
    if (!scanned) return fail(scanned.error());
    may_have_missed_jobs_ |= scanned->may_have_missed_jobs;
    tally_.partial |= scanned->uncovered.partial;
    tally_.queue_elsewhere = scanned->uncovered.queue_elsewhere;
    for (const OwnerInfo& owner : scanned->uncovered.away) {
      if (std::ranges::count(tally_.away, owner.id, &OwnerInfo::id) == 0)
        tally_.away.push_back(owner);
    }
    return {};
  }

  // A root is DELAYED while it has unfinished parts, so only a filter for that state can have ended
  // one. A filter without states needs no further search, because it also selects the ended roots.
  Result<void> meet_owner(const NodeId& owner) {
    if (scope_ != Scope::kWorkflows || std::ranges::count(answered_, owner) > 0) return {};
    answered_.push_back(owner);
    return names_delayed_jobs(filter_) ? find_open_workflows(ask_, owner, open_) : Result<void>{};
  }

  std::optional<How> choose_again(const JobInfo& job) {
    const auto found = chosen_.find(job.id);
    const auto how = found != chosen_.end() ? choose_(job) : std::nullopt;
    if (!how) return how;
    Chosen& chosen = found->second;
    if (!chosen.tried) {
      chosen = {how, job.started};
      return how;
    }
    return how == chosen.tried && lacks_change(job, *how, chosen.started) ? how : std::nullopt;
  }

  bool lacks_change(const JobInfo& job, How how, std::optional<WallTime> started) {
    if (const auto* change = std::get_if<JobChange>(&options_)) {
      if (change->run_now && job.started && job.started != started) return false;
      return change->priority.value_or(job.priority) != job.priority ||
             (change->run_now && job.state == JobState::kDelayed && !job.parts);
    }
    if (is_terminal(job.state)) return how != How::kStop;
    if (job.state == JobState::kActive && std::get<StopOptions>(options_).kill_after)
      return !job.kill_at;
    // A stored stop follows a moving root.
    if (how == How::kStop && !job.parent && job.workflow &&
        changer_.stops().contains(*job.workflow))
      return false;
    return how == How::kRetry || !job.stopping;
  }

  Result<void> stop_workflows() {
    WorkflowStops& stops = changer_.stops();
    auto good = stops.add_tag(filter_, answered_);
    std::erase_if(open_, [&](const JobId& root) { return stops.contains(root); });
    if (good) good = stops.finish(&tally_.away);
    return good ? resume_stops(ask_, filter_, open_, options_, tally_.away) : good;
  }

  CallChannel& ask_;
  const JobFilter& filter_;
  const Choose& choose_;
  const Scope scope_;
  const ChangeOptions& options_;
  JobTally tally_;
  PageChanger changer_{ask_, options_};
  SelectedParents parents_{
      ask_,
      changer_,
      tally_,
      [this] { return list_parents(); },
      {whole_workflow_of(filter_), selects_parents_elsewhere(filter_), filter_.tag}};
  bool follows_moves_ = false, may_have_missed_jobs_ = false;
  std::unordered_map<JobId, Chosen> chosen_;
  std::vector<NodeId> answered_;
  std::set<JobId> open_;  // See find_open_workflows().
};

}  // namespace

Result<void> change_page(CallChannel& ask, const std::vector<JobInfo>& jobs, const Choose& choose,
                         JobTally& tally, const ChangeOptions& options) {
  PageChanger changer(ask, options);
  auto page = choices_among(jobs, choose);
  return SelectedParents(ask, changer, tally)
      .end_before(page)
      .and_then([&] { return changer.change(page, tally); })
      .and_then([&] { return changer.retry_parts(tally); })
      .and_then([&] { return changer.stops().finish(); });
}

Result<JobTally> change_all(CallChannel& ask, JobFilter filter, const Choose& choose, Scope scope,
                            const ChangeOptions& options) {
  filter.limit = limits::kChangedJobs;
  filter.newest = false;
  if (auto good = check_filter(filter); !good) return fail(good.error());
  if (!filter.after.empty())
    return fail(Code::kInvalid, "a cursor (`after`) is allowed only when listing jobs");
  ChangePasses passes(ask, filter, choose, scope, options);
  const auto good = passes.run();
  JobTally& tally = passes.tally();
  if (!good && tally.count == 0) return fail(good.error());
  if (!good)
    return fail(Code::kOutcomeUnknown, "failed after changing " + std::to_string(tally.count) +
                                           " jobs: " + good.error().message);
  if (auto there = check_queue(ask, filter, tally.count + tally.refused > 0); !there)
    return fail(there.error());
  return std::move(tally);
}

}  // namespace headrace::control
