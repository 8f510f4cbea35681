// Calls that a daemon answers about itself: nodes/daemon/host_service.h.
// calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/call/action.h"
#include "core/call/fields.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

// Makes a daemon begin to retire, unless it has begun. ViewDaemon reports the outcome.
struct RetireDaemon {
  static constexpr Kind kKind{130};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  static constexpr bool kChanges = true;
  using Answer = Bytes;           // Empty.
  std::string heir{};             // The successor node, as in HandOverOptions::to.
  std::optional<Micros> drain{};  // As HandOverOptions::drain. Empty: the daemon's --drain.

  std::string change_text() const { return "retire this daemon"; }
  void fields(auto& f) { f.text(heir, limits::kNameBytes).span(drain); }
};

struct ViewDaemon {
  static constexpr Kind kKind{131};
  static constexpr Server kServer = Server::kNode;
  static constexpr Action kAction = Action::kManageDaemon;
  using Answer = Bytes;  // A View.
  struct View {
    static constexpr std::size_t kPathBytes = 4096;
    enum class Retirement : std::uint8_t { kNone, kUnderWay, kDone, kFailed };

    Bytes data{};  // The absolute path of the data directory.
    Retirement retirement = Retirement::kNone;
    std::uint64_t jobs = 0;          // kDone: the jobs that were handed over.
    std::string error{};             // kFailed: the reason.
    std::uint64_t lost_results = 0;  // kDone: the finished jobs that did not move.

    void fields(auto& f) {
      f.bin(data, kPathBytes).number(retirement, static_cast<std::uint64_t>(Retirement::kFailed));
      f.number(jobs).text(error, limits::kErrorBytes).number(lost_results);
    }
  };

  void fields(auto& /*f*/) {}
};

}  // namespace headrace::call
