// The functions of Jobs and JobHandle that never block, and the waits of deferred jobs.
#include <utility>

#include "core/call/wait_rounds.h"
#include "headrace/limits/jobs.h"
#include "nodes/control/failing_jobs.h"
#include "nodes/control/job_failure.h"
#include "nodes/control/try_calls.h"
#include "nodes/handlers/deferred_wait.h"
#include "nodes/handlers/slots.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"

namespace headrace {
namespace {

template <typename T, typename Begin>
Result<void> begin_at(const std::shared_ptr<CallTarget>& target, const Then<T>& done,
                      const Begin& begin) {
  return control::begin_call(done, [&]() -> Result<bool> {
    if (!target) return fail(Code::kClosed, "the node is closed");
    return begin(target);
  });
}

template <typename T>
Then<T> unless_stopped(Then<T> done, const std::stop_token& stop) {
  if (!done || !stop.stop_possible()) return done;
  return [done = std::move(done), stop](Result<T> result) {
    if (!stop.stop_requested()) done(std::move(result));
  };
}

}  // namespace

Result<void> Jobs::try_add(JobSpec spec, Completion<JobHandle> done, Millis timeout) {
  return begin_at(lock_target(), done, [&](const auto& target) {
    return control::try_add(target, std::move(spec), target->deadline_for(timeout),
                            std::move(done));
  });
}

Result<void> Jobs::try_add_many(std::vector<JobSpec> specs, Completion<std::vector<JobHandle>> done,
                                Millis timeout) {
  return begin_at(lock_target(), done, [&](const auto& target) {
    return control::try_add_many(target, std::move(specs), target->deadline_for(timeout),
                                 std::move(done));
  });
}

Result<void> Jobs::try_add_workflow(Workflow workflow, Completion<JobHandle> done, Millis timeout) {
  return begin_at(lock_target(), done, [&](const auto& target) {
    return control::try_add_workflow(target, std::move(workflow), target->deadline_for(timeout),
                                     std::move(done));
  });
}

Result<void> Jobs::try_handle(JobId id, Completion<JobHandle> done, Millis timeout) const {
  return begin_at(lock_target(), done, [&](const std::shared_ptr<CallTarget>& target) {
    auto found = [weak = std::weak_ptr(target), id,
                  done = std::move(done)](const Result<JobInfo>& job) {
      job ? done(JobHandle(weak.lock(), id, job->level)) : done(fail(job.error()));
    };
    return control::try_get(*target, id, target->deadline_for(timeout), std::move(found));
  });
}

Result<void> JobHandle::try_info(Completion<JobInfo> done, Millis timeout) const {
  return begin_at(target_, done, [&](const auto& target) {
    return control::try_get(*target, id_, target->deadline_for(timeout), std::move(done));
  });
}

JobHandle JobHandle::awaited_by(const DeferredJob& job) const {
  JobHandle handle = *this;
  handle.waiter_ = job.state_->shared_from_this();
  return handle;
}

// A blocking wait cannot be cancelled, so the wait of a deferred job looks for a refusal in rounds.
Result<JobInfo> JobHandle::wait(std::optional<Millis> timeout) const {
  if (!target_) return fail(Code::kClosed, "the node is closed");
  const auto run = waiter_.lock();
  if (!run || run == runtime::HandlerWait::run())
    return target_->wait(id_, limits::kResultBytes, timeout);
  constexpr Millis kRound{1'000};
  const auto deadline = timeout ? runtime::deadline_after(runtime::mono_now(), *timeout) : kNever;
  const auto lending = runtime::DeferredWait::begin(run, target_, id_, {});
  for (;;) {
    const auto left =
        std::max(std::chrono::ceil<Millis>(deadline - runtime::mono_now()), Millis{0});
    auto job = target_->wait(id_, limits::kResultBytes, std::min(left, kRound));
    if (job || job.error().code != Code::kTimeout || runtime::interrupted()) return job;
    if (left <= kRound) {  // The error names only the last round.
      auto last = info(Millis{0});
      if (!last) return job;
      return is_terminal(last->state) ? last
                                      : fail(control::timeout_after(*timeout, target_, *last));
    }
    if (const auto refusal = lending->refusal()) return fail(*refusal);
  }
}

Result<void> JobHandle::try_wait(Completion<JobInfo> done, std::optional<Millis> timeout,
                                 std::stop_token stop) const {
  const auto deadline = timeout ? runtime::deadline_after(runtime::mono_now(), *timeout) : kNever;
  return begin_at(target_, done, [&](const std::shared_ptr<CallTarget>& target) {
    const auto lending = runtime::DeferredWait::begin(waiter_.lock(), target, id_, stop);
    if (lending) stop = lending->stop_token();
    auto ended = [deadline, lending, done = std::move(done)](Result<JobInfo> job) {
      if (lending) lending->end();
      if (const auto refusal = lending && !job ? lending->refusal() : std::nullopt)
        return done(fail(*refusal));
      if (runtime::mono_now() < deadline || !call::next_round(job)) return done(std::move(job));
      done(fail(job ? timeout_of_wait(*job) : Error{Code::kTimeout, job.error().message}));
    };
    return target
        ->wait_async(id_, limits::kResultBytes, std::move(ended), deadline, std::move(stop))
        .map([] { return true; });
  });
}

Result<void> JobHandle::try_result(Completion<Value> done, std::optional<Millis> timeout,
                                   std::stop_token stop) const {
  Completion<JobInfo> ended;
  if (done)
    ended = [done = std::move(done)](Result<JobInfo> job) {
      done(result_or_failure(std::move(job)));
    };
  return try_wait(std::move(ended), timeout, std::move(stop));
}

Result<void> JobHandle::result_async(Completion<Value> done, std::stop_token given_up) const {
  auto ended = unless_stopped(std::move(done), given_up);
  return try_result(std::move(ended), {}, std::move(given_up));
}

Result<void> JobHandle::wait_async(Completion<JobInfo> done, std::stop_token given_up) const {
  auto ended = unless_stopped(std::move(done), given_up);
  return try_wait(std::move(ended), {}, std::move(given_up));
}

}  // namespace headrace
