#include "core/control/job_scan.h"

#include <map>

#include "core/base/deadline.h"

namespace headrace::control {
namespace {

constexpr unsigned kFewestScanRounds = 4;  // Even if the timeout has passed.
constexpr Millis kPauseBetweenScanRounds{20};

class ScanRounds final {
 public:
  ScanRounds(CallChannel& ask, const JobScan& scan) : ask_(ask), scan_(scan) {}

  Result<ScanResult> run() {
    MonoTime deadline = kNever;
    for (unsigned round = 1;; ++round) {
      auto uncovered = run_round();
      if (!uncovered) return fail(uncovered.error());
      if (!scan_.follows_moves || is_settled_) return ScanResult{std::move(*uncovered)};
      if (round == 1) deadline = ask_.deadline_after(time_to_answer(ask_.timeout()));
      if (round < kFewestScanRounds) continue;
      if (ask_.now() >= deadline) return ScanResult{std::move(*uncovered), true};
      ask_.pause(kPauseBetweenScanRounds);
    }
  }

 private:
  // A search of the cluster queues asks one owner twice, once for its other queues.
  using Source = std::pair<NodeId, bool>;
  static Source source_of(const JobQuery& query) { return {query.owner, query.other_queues}; }

  // The search only finds where the matching jobs of each owner begin. The jobs are read again just
  // before their visit, because the search may have waited long for a silent owner.
  Result<Uncovered> run_round() {
    const auto prepare = [this](JobQuery& query) {
      query.detail = JobQuery::Detail::kBrief;
      if (const auto at = unread_.find(source_of(query)); at != unread_.end())
        query.above = at->second - 1;
    };
    OwnerSearch search{scan_.filter, prepare, [this](JobQuery& query, const FoundJobs& first) {
                         return read_owner(query, first);
                       }};
    search.filter.limit = 1;
    const auto answered_before = std::exchange(answered_, {});
    is_settled_ = true;
    auto uncovered = search_owners(ask_, search);
    is_settled_ &= answered_ == answered_before;  // An owner may have retired, or may be new.
    return uncovered;
  }

  Result<void> read_owner(JobQuery& query, const FoundJobs& first) {
    if (scan_.on_owner) {
      if (auto good = scan_.on_owner(query.owner); !good) return good;
    }
    if (first.jobs.empty()) return end_owner(query, first.end, first.passed_below);
    query.above = first.jobs.front().number - 1;
    while (!ask_.is_interrupted()) {
      const auto page = find_at(ask_, scan_.filter, query);
      if (!page) return fail(page.error());
      // Otherwise new jobs, such as retried jobs that fail at once, would keep the loop going.
      query.below = std::min(query.below, page->end);
      const auto has_changed = page->jobs.empty() ? Result<bool>(false) : scan_.visit(page->jobs);
      if (!has_changed) return fail(has_changed.error());
      is_settled_ &= !*has_changed;
      if (page->jobs.size() < scan_.filter.limit)
        return end_owner(query, query.below, page->passed_below);
    }
    return fail(Code::kTimeout, "the wait was interrupted");
  }

  Result<void> end_owner(const JobQuery& query, std::uint64_t end, std::uint64_t passed_below) {
    std::uint64_t& unread = unread_[source_of(query)];
    is_settled_ &= passed_below <= unread;
    unread = end;
    answered_.insert(source_of(query));
    return {};
  }

  CallChannel& ask_;
  const JobScan& scan_;
  std::map<Source, std::uint64_t> unread_;  // The lowest job number that no round has read.
  std::set<Source> answered_;               // In the current round.
  bool is_settled_ = false;                 // The current round shows that no job was missed.
};

}  // namespace

Result<ScanResult> scan_jobs(CallChannel& ask, const JobScan& scan) {
  return ScanRounds(ask, scan).run();
}

}  // namespace headrace::control
