// load_of_host(): decides whether a drained host is idle. In doubt, the host is not idle.
#include <algorithm>
#include <set>

#include "core/rows/hosts.h"
#include "nodes/client/connection.h"
#include "nodes/control/fan_out_calls.h"
#include "nodes/control/member_survey.h"
#include "tools/cli/cluster/host_control.h"

namespace headrace::cli {
namespace {

class HostLoadCheck final {
 public:
  HostLoadCheck(const control::Line& line, control::MemberSurvey survey, std::string host)
      : nodes_(line.target, control::kStoresListWithin),
        survey_(std::move(survey)),
        host_(std::move(host)) {
    for (const Member& member : survey_.members) listed_.insert(member.id);
  }

  // The owners' lists are older than the answers of the host's nodes. That order matters, because
  // a node that holds no job can get one until all owners know of the drain.
  Result<HostLoad> run(const HostLoad& earlier) && {
    for (const Member& member : survey_.members) {
      if (member.has_store) check_store(member);
      if (is_live(member) && member.host == host_) ask_for_jobs(member);
    }
    nodes_.wait();
    await_unlisted_leaves(earlier);
    if (load_.jobs == 0 && survey_.silent.empty() && !survey_.lists.empty())
      count_jobs_of_unlisted_workers();
    return std::move(load_);
  }

 private:
  void await(const Member& member) {
    if (awaited_.insert(member.id).second) load_.awaited.push_back(display_name(member));
  }

  void check_store(const Member& store) {
    if (!is_live(store)) return offline_stores_.push_back(&store);
    const auto list = survey_.lists.find(store.id);
    if (list == survey_.lists.end()) {
      nodes_.skip(store.id);
      return await(store);
    }
    const auto is_drained = [&](const Member& one) { return one.host != host_ || one.draining; };
    if (!std::ranges::all_of(list->second, is_drained)) await(store);
    some_store_lists_leaves_ = true;
    nodes_.ask(store.id, call::ReadReport{store.id}, [this, &store](const Result<Bytes>& body) {
      call::NodeReport report;
      if (!body || !call::from_bytes(*body, report) || report.awaits_leaves) await(store);
    });
  }

  void ask_for_jobs(const Member& member) {
    if (member.leaf) load_.leaves.push_back(member);
    const call::ViewQueues call{call::ViewQueues::Part::kConsumers, member.id};
    nodes_.ask(member.id, call, [this, &member](const Result<QueueView>& view) {
      if (!view) return await(member);
      for (const auto& consumer : view->consumers)
        load_.jobs += std::max(consumer.held, consumer.running);
    });
  }

  // A leaf keeps running its jobs while its stores are offline, but then no node lists the leaf.
  void await_unlisted_leaves(const HostLoad& earlier) {
    if (!some_store_lists_leaves_) {
      for (const Member* store : offline_stores_) await(*store);
    }
    if (offline_stores_.empty() && load_.awaited.empty()) return;
    for (const Member& leaf : earlier.leaves) {
      if (listed_.contains(leaf.id)) continue;
      load_.leaves.push_back(leaf);
      await(leaf);
    }
  }

  // An owner that has restarted remembers who has its jobs, however long a leaf takes to return.
  void count_jobs_of_unlisted_workers() {
    const auto active = control::search_jobs(
        nodes_, {.state = JobState::kActive, .everywhere = true, .worker = host_});
    if (!active) return await(survey_.members.front());
    for (const JobInfo& job : active->jobs) {
      if (job.consumer && !listed_.contains(*job.consumer)) ++load_.jobs;
    }
    for (const Member& store : survey_.members) {
      if (is_live(store) && std::ranges::count(active->away, store.id, &OwnerInfo::id) > 0)
        await(store);
    }
  }

  control::FanOut nodes_;
  const control::MemberSurvey survey_;
  const std::string host_;
  std::set<NodeId> listed_, awaited_;
  std::vector<const Member*> offline_stores_;
  bool some_store_lists_leaves_ = false;
  HostLoad load_;
};

}  // namespace

Result<HostLoad> load_of_host(Client& client, const std::string& host, const HostLoad& earlier) {
  constexpr Millis kAskedNodeAnswersWithin{5'000};
  const control::Line line{client::connection_of(client), kAskedNodeAnswersWithin};
  auto survey = control::survey_members(line);
  if (!survey) return fail(survey.error());
  return HostLoadCheck(line, std::move(*survey), host).run(earlier);
}

}  // namespace headrace::cli
