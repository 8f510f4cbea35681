#include "nodes/control/try_calls.h"

#include <utility>

#include "headrace/event.h"
#include "nodes/control/transaction.h"

namespace headrace::control {

Result<bool> try_add(const std::shared_ptr<CallTarget>& target, JobSpec spec, Deadline deadline,
                     Then<JobHandle> done) {
  auto job = to_new_job(std::move(spec));
  if (!job) return fail(job.error());
  return target->try_ask(add_of_one(std::move(*job)), deadline,
                         with_handle(target, std::move(done)));
}

Result<bool> try_add_many(const std::shared_ptr<CallTarget>& target, std::vector<JobSpec> specs,
                          Deadline deadline, Then<std::vector<JobHandle>> done) {
  if (specs.empty()) {  // Any cheap call lets `done` run on its usual thread.
    return target->try_ask(
        call::ListMembers{}, deadline,
        [done = std::move(done)](const Result<Answer>&) { done(std::vector<JobHandle>()); });
  }
  auto add = call::add_of(std::move(specs));
  if (!add) return fail(add.error());
  return target->try_ask(
      std::move(*add), deadline,
      [weak = std::weak_ptr(target), done = std::move(done)](const Result<Answer>& answer) {
        if (!answer) return done(fail(answer.error()));
        done(to_handles(weak.lock(), std::get<Added>(*answer)));
      });
}

Result<bool> try_add_workflow(const std::shared_ptr<CallTarget>& target, Workflow workflow,
                              Deadline deadline, Then<JobHandle> done) {
  auto made = to_call(std::move(workflow));
  if (!made) return fail(made.error());
  return target->try_ask(
      std::move(made->call), deadline,
      [weak = std::weak_ptr(target), root = made->root, done = std::move(done)](
          const Result<Answer>& answer) { done(to_root_handle(weak.lock(), answer, root)); });
}

Result<bool> try_get(CallTarget& target, JobId id, Deadline deadline, Then<JobInfo> done) {
  return target.try_ask(call::GetJob{id}, deadline,
                        [done = std::move(done)](Result<Answer> answer) {
                          if (!answer) return done(fail(answer.error()));
                          done(std::get<JobInfo>(std::move(*answer)));
                        });
}

Result<bool> try_publish_durable(CallTarget& target, const DurableEvent& event, Deadline deadline,
                                 Then<Stored> done) {
  const EventId id = target.id_of(event);
  auto transact = to_call(event, id);
  if (!transact) return fail(transact.error());
  return target.try_ask(
      std::move(*transact), deadline,
      [id, done = std::move(done)](const Result<Answer>& answer) { done(to_stored(answer, id)); });
}

Result<bool> try_request(CallTarget& target, const OutgoingEvent& event, Then<Reply> done,
                         std::stop_token stop) {
  auto first = [done = std::move(done)](Result<std::vector<Reply>> replies) {
    replies ? done(std::move(replies->front())) : done(fail(replies.error()));
  };
  return target.try_request(event, false, std::move(first), std::move(stop));
}

Result<void> or_full(const Result<bool>& begun) {
  if (!begun) return fail(begun.error());
  if (*begun) return {};
  return fail(
      Code::kFull,
      "nothing was done, because too many calls are pending; try again when some have ended");
}

}  // namespace headrace::control
