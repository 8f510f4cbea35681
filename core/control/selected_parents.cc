#include "core/control/selected_parents.h"

#include <algorithm>

#include "core/base/reason.h"
#include "headrace/limits/fields.h"

namespace headrace::control {
namespace {

constexpr Millis kWaitForMovingParents{2'000}, kLookAtMovingParentsEvery{20};

// Only a finished job can have a result that is too large for a lookup.
bool has_ended(const Error& of_lookup) {
  return of_lookup.code == Code::kNotFound || of_lookup.reason == Reason::kResultTooLarge;
}

}  // namespace

void SelectedParents::note(const Choice& choice) {
  const JobInfo& job = *choice.job;
  if (!choice.ends_job() || !is_waiting_parent(job) || ended_.contains(job.id)) return;
  const Parent parent{job.id, job.workflow.value_or(job.id), job.parent, choice.how, job.added};
  Workflow& workflow = waiting_[parent.workflow];
  if (job.is_error_handler) error_handlers_.insert(job.id);
  if (!job.parent) return void(workflow.root = parent);
  (job.retry_of ? workflow.copies : workflow.originals).emplace(job.id, parent);
  ancestry_.note(job.id, *job.parent);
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
  if (std::ranges::any_of(page,
                          [](const Choice& one) { return one.ends_job() && one.job->workflow; })) {
    auto good = list_ ? std::exchange(list_, {})() : Result<void>{};
    for (const Choice& choice : page) note(choice);
    good = good.and_then([&] { return end_error_handlers(page); }).and_then([&] {
      return end_ancestors(page);
    });
    if (!good) return good;
  }
  std::erase_if(page, [this](const Choice& choice) {
    if (ended_.contains(choice.job->id)) return true;
    const auto obstacle = obstacles_.find(choice.job->workflow.value_or(JobId{}));
    if (obstacle == obstacles_.end() || !is_exposed(choice)) return false;
    ++tally_.refused;
    if (tally_.why.empty()) {
      tally_.why = "the end of job " + choice.job->id.hex() +
                   " could start or fail a parent that the filter may select too; that parent has "
                   "to end first, but " +
                   obstacle->second;
    }
    return true;
  });
  return {};
}

Result<void> SelectedParents::end_error_handlers(const std::vector<Choice>& page) {
  Level handlers;
  for (const JobId& id : std::exchange(error_handlers_, {})) {
    if (const auto workflow = waiting_.find(id);
        workflow != waiting_.end() && workflow->second.root)
      handlers.push_back(*workflow->second.root);
  }
  return end_level(handlers, page);
}

Result<void> SelectedParents::end_ancestors(const std::vector<Choice>& page) {
  const auto exposed = [this](const Choice& one) { return is_exposed(one); };
  auto good = end_level(roots_above(page), page);
  if (good && reach_.whole_workflow && std::ranges::any_of(page, exposed))
    good = changer_.stops().store_for_tag(*reach_.whole_workflow, page.front().job->owner,
                                          /*only_stores=*/true);
  if (good && reach_.has_parents_elsewhere && !tally_.away.empty())
    good = find_offline_ancestors(page);
  if (!good) return good;
  for (const auto& [depth, level] : inner_parents_above(page)) {
    if (good) good = end_level(level, page);
  }
  if (good && reach_.has_parents_elsewhere && tally_.partial) find_unsearched_parent(page);
  return good;
}

// The caller has limited the change to some owners, so a parent at another owner only causes a
// warning.
void SelectedParents::find_unsearched_parent(const std::vector<Choice>& page) {
  for (const Choice& choice : page) {
    const JobInfo& part = *choice.job;
    if (tally_.parent_elsewhere || !part.parent || !is_exposed(choice) ||
        ended_.contains(*part.parent) || !located_.insert(*part.parent).second)
      continue;
    ask_.ask_in_round({}, call::GetJob{*part.parent, 0}, [&](const Result<Answer>& answer) {
      const JobInfo* parent = answer ? &std::get<JobInfo>(*answer) : nullptr;
      if (parent != nullptr && parent->owner != part.owner && is_waiting_parent(*parent) &&
          (reach_.tag.empty() || std::ranges::count(parent->tags, reach_.tag) > 0))
        tally_.parent_elsewhere = parent->id;
    });
  }
  ask_.wait();
}

// The listing lacks the jobs of an offline owner, so any ancestor there may be a selected one.
Result<void> SelectedParents::find_offline_ancestors(const std::vector<Choice>& page) {
  std::map<JobId, JobId> workflow_of;  // The ancestors of one level.
  for (const Choice& choice : page) {
    const JobInfo& job = *choice.job;
    if (is_exposed(choice) && job.parent && job.workflow) workflow_of[*job.parent] = *job.workflow;
  }
  Result<void> good;
  while (good && !workflow_of.empty()) {
    for (const auto& [id, root] : std::exchange(workflow_of, {})) {
      if (obstacles_.contains(root) || !looked_up_.insert(id).second) continue;
      ask_.ask_in_round({}, call::GetJob{id, 0}, [&, workflow = root](Result<Answer> answer) {
        if (answer) {
          const JobInfo& job = std::get<JobInfo>(*answer);
          if (is_waiting_parent(job) && job.parent) workflow_of[*job.parent] = workflow;
        } else if (!has_ended(answer.error())) {
          if (!is_unanswered(ask_, answer.error())) good = fail(answer.error());
          obstacles_[workflow] = answer.error().message;
        }
      });
    }
    ask_.wait();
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
        levels[ancestry_.depth_of(copy.parent.value_or(root), root) + 1].push_back(copy);
    }
    for (JobId id = choice.job->parent.value_or(root); id != root;) {
      if (!seen_ancestors.insert(id).second) break;
      const std::size_t depth = ancestry_.depth_of(id, root);
      if (const auto one = workflow.originals.find(id); one != workflow.originals.end())
        levels[depth].push_back(one->second);
      id = ancestry_.known_parent_of(id).value_or(root);
    }
  }
  return levels;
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
    obstacles_[parent.workflow] = "job " + parent.id.hex() + " is moving to another store";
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
      if (has_ended(error)) return forget(parent);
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
