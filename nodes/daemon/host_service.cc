#include "nodes/daemon/host_service.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "core/base/words.h"
#include "core/settings/retirement_record.h"
#include "nodes/threads/poll.h"

namespace headrace::daemon {

HostService::HostService(const std::filesystem::path& data, Log log) : log_(std::move(log)) {
  std::error_code unknown;
  view_.data = std::filesystem::absolute(data, unknown).string();
}

runtime::Service HostService::around(runtime::Service inner) {
  inner.serve = [this, serve = std::move(inner.serve)](runtime::ServedCall served) {
    if (const auto* wish = std::get_if<call::RetireDaemon>(&served.call)) {
      served.answer(begin_retirement(*wish, served.other_user), {});
    } else if (std::holds_alternative<call::ViewDaemon>(served.call)) {
      served.answer(report(), {});
    } else {
      serve(std::move(served));
    }
  };
  return inner;
}

void HostService::start(Node& node, Millis drain) {
  const transport::MutexLock lock(mutex_);
  node_ = &node;
  drain_ = drain;
}

bool HostService::has_retired() {
  const transport::MutexLock lock(mutex_);
  return runtime::mono_now() >= exit_at_;
}

bool HostService::finish_retirement(Millis patience) {
  bool retired = false;
  runtime::Poll(Millis{10}, runtime::mono_now() + patience).until([&] {
    const transport::MutexLock lock(mutex_);
    node_ = nullptr;
    retired = view_.retirement == View::Retirement::kDone;
    return retired ? runtime::mono_now() >= exit_at_
                   : view_.retirement != View::Retirement::kUnderWay;
  });
  return retired;
}

void HostService::stop() {
  std::jthread ending;  // Joins after the lock is released.
  const transport::MutexLock lock(mutex_);
  node_ = nullptr;
  ending = std::move(thread_);
}

Result<Bytes> HostService::begin_retirement(const call::RetireDaemon& wish, bool other_user) {
  if (other_user) {
    return fail(Code::kForbidden,
                "only root and the daemon's own user can retire the daemon; repeat the command "
                "with sudo");
  }
  const transport::MutexLock lock(mutex_);
  if (node_ == nullptr) {
    return fail(Code::kUnreachable, "the daemon is starting or shutting down; try again later");
  }
  if (view_.retirement == View::Retirement::kUnderWay ||
      view_.retirement == View::Retirement::kDone) {
    return Bytes{};
  }
  const HandOverOptions options{wish.heir, true,
                                wish.drain ? std::chrono::floor<Millis>(*wish.drain) : drain_};
  try {
    // The thread of a failed attempt has nothing left to do, so joining it does not block.
    thread_ = std::jthread([this, node = node_, options] { retire(*node, options); });
  } catch (const std::system_error& error) {
    return fail(Code::kFull, std::string("the daemon cannot start a thread: ") + error.what());
  }
  view_.retirement = View::Retirement::kUnderWay;
  view_.error.clear();
  return Bytes{};
}

Bytes HostService::report() {
  constexpr Millis kAnswerLeavesWithin{250};
  const transport::MutexLock lock(mutex_);
  if (view_.retirement == View::Retirement::kDone) {
    exit_at_ = std::min(exit_at_, runtime::mono_now() + kAnswerLeavesWithin);
  }
  return call::to_bytes(view_);
}

void HostService::retire(Node& node, const HandOverOptions& options) {
  constexpr Millis kCallerAsksWithin{10'000};
  const auto jobs = node.hand_over(options);
  if (jobs) {
    log_(LogCode::info("daemon.retired"),
         "handed over " + std::to_string(*jobs) + " jobs and retired; the daemon now exits");
  } else if (jobs.error().code == Code::kClosed) {
    // The node may have recorded its retirement just before it closed.
    log_(LogCode::warning("daemon.not_retired"),
         "the daemon was stopped while it was retiring; to finish, run `headrace node --retire` "
         "with the daemon's --config or --data, which also says if the node has retired already");
  } else {
    log_(LogCode::warning("daemon.not_retired"), "cannot retire: " + jobs.error().message);
  }
  const auto record = node.settings().get(retirement_record_of(node.id()));
  const transport::MutexLock lock(mutex_);
  view_.retirement = jobs ? View::Retirement::kDone : View::Retirement::kFailed;
  if (jobs) {
    view_.jobs = *jobs;
    view_.lost_results = record ? lost_results_in(*record) : 0;
    exit_at_ = runtime::mono_now() + kCallerAsksWithin;
  } else {
    view_.error = fit_text(jobs.error().message, limits::kErrorBytes);
  }
}

}  // namespace headrace::daemon
