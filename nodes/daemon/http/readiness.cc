#include "nodes/daemon/http/readiness.h"

#include <algorithm>

#include "core/peer/disk_verdict.h"
#include "nodes/control/fan_out.h"
#include "nodes/threads/poll.h"

namespace headrace::daemon {

Result<void> check_readiness(const std::shared_ptr<CallTarget>& target, Millis timeout) {
  constexpr Backoff kPauses{Millis{2}, Millis{100}};
  runtime::Poll poll(kPauses, runtime::mono_now() + timeout);
  for (NodeId node;;) {  // It is zero until the add would be forwarded.
    const std::string where = node.is_zero() ? "" : "at the owner of this node's jobs: ";
    const call::ReadReport question{node, call::ReadReport::Probe::kAdd};
    control::FanOut own(target, std::max(poll.left(), kPauses.longest),
                        control::FanOut::Timeout::kStrict);
    const auto body = own.ask_and_wait(question);
    // The role worker may read no report, but the refusal shows that the owner answers.
    if (!body && body.error().code == Code::kForbidden && !node.is_zero()) return {};
    if (!body) return fail(body.error().code, where + body.error().message);
    call::NodeReport report;
    call::ProgressReport facts;
    if (!call::from_bytes(*body, report) || !call::from_bytes(report.progress, facts))
      return fail(Code::kProtocol, where + "the report is malformed");
    if (!facts.refusal.empty()) return fail(Code::kUnreachable, where + facts.refusal);
    const bool stores_job = facts.owner.is_zero();
    const auto disk = stores_job ? progress::judge_disk(facts) : progress::Disk::kUnknown;
    if (disk == progress::Disk::kWorks) return {};
    if (disk == progress::Disk::kHangs || poll.is_over())
      return fail(Code::kTimeout, where + "the store does not finish its writes; check the disk");
    if (stores_job) poll.pause();
    if (!stores_job) node = facts.owner;
  }
}

}  // namespace headrace::daemon
