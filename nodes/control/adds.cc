#include "nodes/control/adds.h"

#include <utility>

namespace headrace::control {

Result<JobHandle> add(const std::shared_ptr<CallTarget>& target, JobSpec spec, Deadline deadline) {
  auto job = to_new_job(std::move(spec));
  if (!job) return fail(job.error());
  const auto added = ask(*target, add_of_one(std::move(*job)), deadline);
  if (!added) return fail(added.error());
  return JobHandle(target, added->ids.front(), added->level, added->existed(0));
}

Result<std::vector<JobHandle>> add_many(const std::shared_ptr<CallTarget>& target,
                                        std::vector<JobSpec> specs, Deadline deadline) {
  if (specs.empty()) return std::vector<JobHandle>();
  auto call = call::add_of(std::move(specs));
  if (!call) return fail(call.error());
  const auto added = ask(*target, std::move(*call), deadline);
  if (!added) return fail(added.error());
  return to_handles(target, *added);
}

call::AddJobs add_of_one(NewJob job) {
  call::AddJobs add{job.id.has_value()};  // With an ID from the caller, this may be a repetition.
  add.jobs.push_back(std::move(job));
  return add;
}

Then<Answer> with_handle(std::weak_ptr<CallTarget> target, Then<JobHandle> done) {
  return [target = std::move(target), done = std::move(done)](const Result<Answer>& answer) {
    if (!answer) return done(fail(answer.error()));
    const auto& added = std::get<Added>(*answer);
    done(JobHandle(target.lock(), added.ids.front(), added.level, added.existed(0)));
  };
}

std::vector<JobHandle> to_handles(const std::shared_ptr<CallTarget>& target, const Added& added) {
  std::vector<JobHandle> handles;
  handles.reserve(added.ids.size());
  for (const auto& id : added.ids) {
    handles.emplace_back(target, id, added.level, added.existed(handles.size()));
  }
  return handles;
}

}  // namespace headrace::control
