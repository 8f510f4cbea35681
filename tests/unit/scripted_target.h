// A CallTarget without a node. The test decides the outcome of each call.
#pragma once

#include <functional>
#include <utility>

#include "headrace/jobs.h"
#include "headrace/node.h"
#include "nodes/control/call_target.h"

namespace headrace::test {

class ScriptedTarget final : public CallTarget {
 public:
  using Script =
      std::function<Result<void>(const call::Any&, MonoTime room_deadline, Then<Answer> done)>;

  explicit ScriptedTarget(Script script) : script_(std::move(script)) {}

  Result<void> begin_ask(call::Any call, Deadline, MonoTime room_deadline, Then<Answer> done,
                         const std::stop_token&) override {
    return script_(call, room_deadline, std::move(done));
  }

  // The script must answer such a call at once.
  Result<Answer> ask(call::Any call, Deadline) override {
    Result<Answer> answer = unused();
    const auto keep = [&](Result<Answer> given) { answer = std::move(given); };
    return script_(call, kNever, keep).and_then([&] { return answer; });
  }

  Result<bool> try_ask(call::Any, Deadline, Then<Answer>) override { return unused(); }
  Result<void> add_async(NewJob, Then<JobHandle>) override { return unused(); }
  Result<JobInfo> wait(const JobId&, std::uint64_t, std::optional<Millis>) override {
    return unused();
  }
  Result<void> wait_async(const JobId&, std::uint64_t, Then<JobInfo>, MonoTime,
                          std::stop_token) override {
    return unused();
  }
  Result<std::vector<Reply>> request(const OutgoingEvent&, bool) override { return unused(); }
  Result<bool> try_request(const OutgoingEvent&, bool, Then<std::vector<Reply>>,
                           std::stop_token) override {
    return unused();
  }

 private:
  static tl::unexpected<Error> unused() { return fail(Code::kInternal, "not scripted"); }

  Script script_;
};

}  // namespace headrace::test
