#include "nodes/control/try_calls.h"

#include <utility>

#include "nodes/control/transaction.h"

namespace headrace::control {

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

Result<bool> try_add(const std::shared_ptr<CallTarget>& target, JobSpec spec, Millis timeout,
                     Then<JobHandle> done) {
  auto job = to_new_job(std::move(spec));
  if (!job) return fail(job.error());
  return target->try_ask(add_of_one(std::move(*job)), timeout,
                         with_handle(target, std::move(done)));
}

Result<bool> try_add_many(const std::shared_ptr<CallTarget>& target, std::vector<JobSpec> specs,
                          Millis timeout, Then<std::vector<JobHandle>> done) {
  auto add = call::add_of(std::move(specs));
  if (!add) return fail(add.error());
  return target->try_ask(
      std::move(*add), timeout,
      [weak = std::weak_ptr(target), done = std::move(done)](const Result<Answer>& answer) {
        if (!answer) return done(fail(answer.error()));
        done(to_handles(weak.lock(), std::get<Added>(*answer)));
      });
}

Result<bool> try_get(CallTarget& target, JobId id, Millis timeout, Then<JobInfo> done) {
  return target.try_ask(call::GetJob{id}, timeout, [done = std::move(done)](Result<Answer> answer) {
    if (!answer) return done(fail(answer.error()));
    done(std::get<JobInfo>(std::move(*answer)));
  });
}

Result<bool> try_publish_durable(CallTarget& target, const DurableEvent& event, Millis timeout,
                                 Then<Stored> done) {
  const EventId id = target.id_of(event);
  auto transact = to_call(event, id);
  if (!transact) return fail(transact.error());
  return target.try_ask(
      std::move(*transact), timeout,
      [id, done = std::move(done)](const Result<Answer>& answer) { done(to_stored(answer, id)); });
}

}  // namespace headrace::control
