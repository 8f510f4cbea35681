#include "tools/cli/daemon/reload_calls.h"

#include <utility>

#include "core/base/words.h"
#include "core/call/fields.h"

namespace headrace::cli {
namespace {

tl::unexpected<Error> daemon_is_stopping() {
  return fail(Code::kClosed,
              "the daemon is shutting down, and reads its file when it starts again");
}

// Makes the report fit into a reply.
Bytes encode_reload_report(daemon::ReloadReport report) {
  constexpr std::size_t kLineBytes = 400;
  if (report.changes.size() > limits::kReloadChanges) {
    report.omitted = report.changes.size() - limits::kReloadChanges;
    report.changes.resize(limits::kReloadChanges);
  }
  for (auto& change : report.changes) {
    change.name = fit_text(change.name, kLineBytes);
    change.detail = fit_text(change.detail, kLineBytes);
  }
  report.file.resize(std::min(report.file.size(), limits::kReloadPathBytes));
  report.error = fit_text(report.error, limits::kErrorBytes);
  return call::to_bytes(std::move(report));
}

}  // namespace

runtime::Service ReloadCalls::intercept(runtime::Service service, std::function<void()> wake) {
  service.serve = [this, serve = std::move(service.serve),
                   wake = std::move(wake)](runtime::ServedCall served) {
    if (!std::holds_alternative<call::Reload>(served.call) &&
        !std::holds_alternative<call::PreviewReload>(served.call)) {
      return serve(std::move(served));
    }
    if (const auto kept = keep(served); !kept) return served.answer(fail(kept.error()), {});
    wake();
  };
  return service;
}

// Moves from `call` only if it succeeds.
Result<void> ReloadCalls::keep(runtime::ServedCall& call) {
  if (call.other_user) {
    return fail(Code::kForbidden,
                "only root and the daemon's own user can reload the daemon; repeat the command "
                "with sudo");
  }
  const transport::MutexLock lock(mutex_);
  if (closed_) return daemon_is_stopping();
  if (waiting_.size() >= limits::kWaitingReloads) {
    return fail(Code::kFull, std::to_string(limits::kWaitingReloads) +
                                 " reloads are waiting at the daemon; try again later");
  }
  waiting_.push_back(std::move(call));
  return {};
}

std::vector<runtime::ServedCall> ReloadCalls::take(bool close) {
  const transport::MutexLock lock(mutex_);
  closed_ = closed_ || close;
  return std::exchange(waiting_, {});
}

void ReloadCalls::answer(const std::function<daemon::ReloadReport(bool preview)>& reload) {
  for (const auto& served : take(false)) {
    const bool preview = std::holds_alternative<call::PreviewReload>(served.call);
    served.answer(encode_reload_report(reload(preview)), {});
  }
}

void ReloadCalls::close() {
  for (const auto& served : take(true)) served.answer(daemon_is_stopping(), {});
}

}  // namespace headrace::cli
