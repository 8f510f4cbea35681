// What a reload of a daemon's file has changed, or would change. Plain values without secrets.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "headrace/limits/daemon.h"
#include "headrace/limits/messages.h"

namespace headrace::daemon {

struct ReloadChange {
  static constexpr const char* kAdded = "added";
  static constexpr const char* kRemoved = "removed";
  static constexpr const char* kChanged = "changed";
  // The daemon has not applied a change with one of these three effects. `detail` says why.
  static constexpr const char* kNeedsRestart = "needs_restart";
  static constexpr const char* kKept = "kept";  // A queue keeps the cluster's options.
  static constexpr const char* kFailed = "failed";

  std::string effect{};
  std::string part{};  // "option", "registration", "consumer", "relay", "queue" or "schedule".
  std::string name{};  // The key, the topic or the name. Empty for a whole part of the file.
  std::string detail{};

  bool is_applied() const { return effect == kAdded || effect == kRemoved || effect == kChanged; }
  // One line, for example "added queue render: concurrency=2".
  std::string text() const {
    if (!is_applied()) return detail;
    return effect + ' ' + part + ' ' + name + (detail.empty() ? "" : ": " + detail);
  }

  template <typename Fields>
  void fields(Fields& f) {
    f.text(effect, limits::kErrorBytes).text(part, limits::kErrorBytes);
    f.text(name, limits::kErrorBytes).text(detail, limits::kErrorBytes);
  }
};

struct ReloadReport {
  std::string file{};   // The absolute path. Empty if the daemon has no file.
  std::string error{};  // Why the file was refused, in which case nothing has changed.
  std::vector<ReloadChange> changes{};
  std::uint64_t omitted = 0;  // The changes beyond limits::kReloadChanges.

  template <typename Fields>
  void fields(Fields& f) {
    f.text(file, limits::kReloadPathBytes).text(error, limits::kErrorBytes);
    f.list(changes, limits::kReloadChanges).number(omitted);
  }
};

}  // namespace headrace::daemon
