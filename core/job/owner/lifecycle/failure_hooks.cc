#include "core/job/owner/lifecycle/failure_hooks.h"

#include "core/base/check.h"
#include "core/base/words.h"
#include "core/value/value_codec.h"

namespace headrace::job {
namespace {

// The parameters of a notification, the traceback, and the mark that prevents a loop of hooks.
Bytes describe_failure(const Job& failed, const ViewContext& from) {
  const Bytes notification = notification_params(failed, from);
  auto params = decode_params(notification).value_or(ParamSet{});
  params.set("traceback", fit_text(failed.traceback, wire::kTracebackBytes));
  if (failed.has_failure_hook_mark()) params.set(std::string(kFailureHookMark), true);
  return encode(params).value_or(notification);
}

}  // namespace

void FailureHooks::add_jobs(Turn& turn, const Job& failed) {
  const TaskOptions* task = queues_.table()->tasks().find(failed.topic, {});
  if (task == nullptr || task->on_failure.empty()) return;
  const AdderNames& names = *failed.adder.names;
  AddRequest add{{}, AddedBy{}.with(names.credential, names.tenant), failed.number};
  const Bytes params = describe_failure(failed, storage_.viewpoint(turn));
  for (const std::string& topic : task->on_failure) {
    NewJob& job = add.jobs.emplace_back(NewJob{.topic = topic, .params = params});
    if (!failed.extras->correlation_id.empty())
      job.extras.edit().correlation_id = failed.extras->correlation_id;
  }
  // The limits of queues and of the disk do not apply to jobs with a parent. A joined add of stored
  // jobs without unique keys is not subject to the limits of memory either.
  add.joined = true;
  const auto added = admission_.admit(turn, std::move(add));
  HEADRACE_CHECK(added && added->refused.empty());
}

}  // namespace headrace::job
