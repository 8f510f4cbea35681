#include "core/control/selected_parents.h"

#include <algorithm>

#include "core/base/reason.h"
#include "headrace/limits/fields.h"

namespace headrace::control {
namespace {

constexpr Millis kWaitForMovingParents{2'000}, kLookAtMovingParentsEvery{20};
// A parent ends last if one of its ancestors has left the history.
constexpr std::size_t kUnknownDepth = 1U << 30U;

bool is_waiting_parent(const JobInfo& job) {
  return job.state == JobState::kDelayed && job.workflow && job.parts && !job.stopping;
}

}  // namespace

void SelectedParents::note(const Choice& choice) {
  const JobInfo& job = *choice.job;
  if (!choice.ends_job() || !is_waiting_parent(job) || ended_.contains(job.id)) return;
  const Parent parent{job.id, job.workflow.value_or(job.id), job.parent, choice.how, job.added};
  Workflow& workflow = waiting_[parent.workflow];
  if (!job.parent) return void(workflow.root = parent);
  (job.retry_of ? workflow.copies : workflow.originals).emplace(job.id, parent);
  parent_of_[job.id] = *job.parent;
}

void SelectedParents::forget(const Parent& parent) {
  Workflow& workflow = waiting_.at(parent.workflow);
  if (!parent.parent) workflow.root.reset();
  workflow.originals.erase(parent.id);
  workflow.copies.erase(parent.id);
}

// Whether the end of this job could decide a parent that knows of no stop.
bool SelectedParents::is_exposed(const Choice& choice) const {
  const JobInfo& job = *choice.job;
  return choice.ends_job() && job.parent && job.workflow &&
         !changer_.stops().is_stored_at(job.owner, *job.workflow);
}

Result<void> SelectedParents::end_before(std::vector<Choice>& page) {
  if (std::ranges::any_of(page, [this](const Choice& one) { return is_exposed(one); })) {
    if (auto good = end_ancestors(page); !good) return good;
  }
  std::erase_if(page, [this](const Choice& choice) {
    if (ended_.contains(choice.job->id)) return true;
    const auto obstacle = obstacles_.find(choice.job->workflow.value_or(JobId{}));
    if (obstacle == obstacles_.end() || !is_exposed(choice)) return false;
    ++tally_.refused;
    if (tally_.why.empty()) {
      tally_.why = "the end of job " + choice.job->id.hex() +
                   " could start or fail a selected parent, which has to end first, but " +
                   obstacle->second;
    }
    return true;
  });
  return {};
}

// Usually the page has the roots too, and their stops make the listing needless.
Result<void> SelectedParents::end_ancestors(const std::vector<Choice>& page) {
  const auto exposed = [this](const Choice& one) { return is_exposed(one); };
  for (const Choice& choice : page) note(choice);
  auto good = end_level(roots_above(page), page);
  if (good && list_ && std::ranges::any_of(page, exposed)) {
    good = std::exchange(list_, {})().and_then([&] { return end_level(roots_above(page), page); });
  }
  if (good && whole_workflow_ && std::ranges::any_of(page, exposed))
    good = changer_.stops().store_for_tag(*whole_workflow_, page.front().job->owner,
                                          /*only_stores=*/true);
  if (!good) return good;
  for (const auto& [depth, level] : inner_parents_above(page)) {
    if (good) good = end_level(level, page);
  }
  return good;
}

SelectedParents::Level SelectedParents::roots_above(const std::vector<Choice>& page) {
  Level roots;
  std::set<JobId> seen;
  for (const Choice& choice : page) {
    const auto workflow = waiting_.find(choice.job->workflow.value_or(JobId{}));
    if (workflow == waiting_.end() || !is_exposed(choice)) continue;
    if (const auto& root = workflow->second.root; root && seen.insert(workflow->first).second)
      roots.push_back(*root);
  }
  return roots;
}

std::map<std::size_t, SelectedParents::Level> SelectedParents::inner_parents_above(
    const std::vector<Choice>& page) {
  std::map<std::size_t, Level> levels;
  std::set<JobId> seen_workflows, seen_ancestors;
  for (const Choice& choice : page) {
    const auto found = waiting_.find(choice.job->workflow.value_or(JobId{}));
    if (found == waiting_.end() || !is_exposed(choice)) continue;
    const auto& [root, workflow] = *found;
    if (workflow.originals.empty() && workflow.copies.empty()) continue;
    if (seen_workflows.insert(root).second) {
      for (const auto& [id, copy] : workflow.copies)
        levels[depth_of(copy.parent.value_or(root), root) + 1].push_back(copy);
    }
    for (JobId id = choice.job->parent.value_or(root); id != root;) {
      if (!seen_ancestors.insert(id).second) break;
      const std::size_t depth = depth_of(id, root);
      if (const auto one = workflow.originals.find(id); one != workflow.originals.end())
        levels[depth].push_back(one->second);
      const auto above = parent_of_.find(id);
      id = above != parent_of_.end() ? above->second : root;
    }
  }
  return levels;
}

// Looks up the ancestors that the change does not select. The root has the depth 0.
std::size_t SelectedParents::depth_of(const JobId& ancestor, const JobId& workflow) {
  std::vector<JobId> path;
  JobId id = ancestor;
  while (id != workflow && depths_.try_emplace(id, kUnknownDepth).second) {
    if (!parent_of_.contains(id)) {
      const auto job = ask_(call::GetJob{id, 0});
      if (!job || !job->parent) break;
      parent_of_[id] = job->parent.value_or(workflow);
    }
    path.push_back(std::exchange(id, parent_of_.at(id)));
  }
  std::size_t depth = id == workflow ? 0 : depths_.at(id);
  for (; !path.empty(); path.pop_back()) depths_[path.back()] = ++depth;
  return depth;
}

Result<void> SelectedParents::end_level(const Level& level, const std::vector<Choice>& page) {
  Level some;
  for (const Parent& parent : level) {
    if (!obstacles_.contains(parent.workflow)) some.push_back(parent);
    if (some.size() < limits::kChangedJobs && &parent != &level.back()) continue;
    if (auto good = end_parents(std::exchange(some, {}), page); !good) return good;
  }
  return {};
}

// An owner accepts the stop of a root that it has sent away, although the receiver may not know of
// the stop yet. So only a lookup shows that a root has ended.
Result<void> SelectedParents::end_parents(Level parents, const std::vector<Choice>& page) {
  const std::vector<Choice> none;
  for (unsigned tries = 0; !parents.empty(); ++tries) {
    const auto jobs = look_up(parents, tries == 0 ? page : none);
    if (!jobs) return fail(jobs.error());
    if (tries > 1 && !parents.empty()) {
      waits_until_ = std::min(waits_until_, ask_.deadline_after(kWaitForMovingParents));
      if (ask_.now() >= waits_until_) break;
      ask_.pause(kLookAtMovingParentsEvery);
    }
    if (auto good = send_changes(parents, *jobs); !good) return good;
    std::erase_if(parents, [&](const Parent& parent) {
      const bool is_safe = changer_.stops().is_stored_at(page.front().job->owner, parent.workflow);
      return is_safe || obstacles_.contains(parent.workflow) ||
             (parent.parent && ended_.contains(parent.id));
    });
  }
  for (const Parent& parent : parents)
    obstacles_[parent.workflow] = "job " + parent.id.hex() + " is moving to another owner node";
  return {};
}

// Keeps the parents that still wait, and returns their jobs in the same order.
Result<std::vector<JobInfo>> SelectedParents::look_up(Level& parents,
                                                      const std::vector<Choice>& page) {
  std::map<JobId, const JobInfo*> known;
  for (const Choice& choice : page) known.emplace(choice.job->id, choice.job);
  Level left;
  std::vector<JobInfo> jobs;
  Result<void> good;
  const auto use = [&](const Parent& parent, JobInfo job) {
    const bool is_same = job.added == parent.added;
    if (is_same && is_waiting_parent(job)) {
      left.push_back(parent);
      return jobs.push_back(std::move(job));
    }
    if (is_same && parent.is_tried && (job.stopping || is_terminal(job.state)))
      ended_.insert(parent.id);
    forget(parent);
  };
  for (const Parent& parent : parents) {
    if (const auto job = known.find(parent.id); job != known.end()) {
      use(parent, *job->second);
      continue;
    }
    ask_.ask_in_round({}, call::GetJob{parent.id, 0}, [&](Result<Answer> answer) {
      if (answer) return use(parent, std::get<JobInfo>(std::move(*answer)));
      const Error& error = answer.error();
      // Only a finished job can have a result that is too large for the call.
      if (error.code == Code::kNotFound || error.reason == Reason::kResultTooLarge)
        return forget(parent);
      if (!is_unanswered(ask_, error)) good = fail(error);
      obstacles_[parent.workflow] = error.message;
    });
  }
  ask_.wait();
  parents = std::move(left);
  return good.map([&] { return std::move(jobs); });
}

// The scan meets a refused parent by itself, and counts the refusal then.
Result<void> SelectedParents::send_changes(Level& parents, const std::vector<JobInfo>& jobs) {
  // By owner, and by whether the tally has the job already.
  std::map<std::pair<NodeId, bool>, std::vector<std::size_t>> groups;
  const auto has_stop = [this](const Parent& one) {
    return !one.parent && changer_.stops().contains(one.workflow);
  };
  for (std::size_t i = 0; i < jobs.size(); ++i)
    groups[{jobs[i].owner, ended_.contains(jobs[i].id) || has_stop(parents[i])}].push_back(i);
  for (const auto& [group, indexes] : groups) {
    std::vector<Choice> choices;
    for (const auto i : indexes) choices.push_back({&jobs[i], parents[i].how});
    JobTally changed;
    auto good = changer_.change(choices, changed);
    tally_.count += group.second ? 0 : changed.count;
    if (!good && !is_unanswered(ask_, good.error())) return good;
    for (const auto i : indexes) {
      Parent& parent = parents[i];
      parent.is_tried = true;
      if (!good) obstacles_[parent.workflow] = good.error().message;
      if (changed.count < indexes.size() && !has_stop(parent)) continue;
      ended_.insert(parent.id);
      if (parent.parent) forget(parent);
    }
  }
  return {};
}

}  // namespace headrace::control
