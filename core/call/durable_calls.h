// Calls about durable events. calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/call/action.h"
#include "core/call/add_label.h"
#include "core/call/answers.h"
#include "core/call/durable_codec.h"
#include "core/call/event_row.h"
#include "core/call/fields.h"
#include "core/call/workflow/item.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

// The longest destination in a change is TOPIC/unmatched.
inline constexpr std::size_t kDestinationBytes = limits::kTopicBytes + 16;

struct Transact {  // Commits all items or none.
  static constexpr Kind kKind{110};
  static constexpr Server kServer = Server::kOwner;
  static constexpr bool kChanges = true;
  using Answer = Committed;
  bool repeat = false;         // The jobs may have been added before.
  Level level = Level::kDisk;  // kOs is allowed only without jobs.
  Bytes items{};               // see event_row.h and workflow/item.h
  std::uint64_t follows = 0;   // as in AddJobs
  Bytes announced{};           // see NewDurables
  AddLabel label{};
  bool keeps_unmatched = false;  // as in Items

  Action action() const {
    return has_local_event(items) ? Action::kPublishLocal : Action::kTransact;
  }
  void fields(auto& f) {
    f.flag(repeat).number(level, static_cast<std::uint64_t>(Level::kOs)).payload(items);
    f.later(follows, std::uint64_t{0}).later(announced, Bytes{});
    label.append_to(f);
    f.later(keeps_unmatched, false);
  }
};

// Declares a durable registration. Only a node's own program makes this call.
struct Declare {
  static constexpr Kind kKind{111};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kRegisterDurable;
  static constexpr bool kChanges = true;
  using Answer = Nothing;
  std::string name{};
  DurableRecord record{};

  void fields(auto&) {}
};

struct ViewOutbox {
  static constexpr Kind kKind{112};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;  // An OutboxInfo, or a RowPage if `limit` is set.
  std::string destination{};
  RowState state = RowState::kDead;
  std::optional<EventId> id{};
  std::uint64_t after = 0, limit = 0;
  NodeId at{};  // The node whose outbox is meant. Zero means the caller's owner node.

  NodeId addressee() const { return at; }
  void fields(auto& f) {
    f.text(destination, limits::kTopicBytes).number(state, 2).id(id);
    f.number(after).number(limit, limits::kFindLimit).id(at);
  }
};

// The answer to a replay.
struct ReplayReport {
  std::uint64_t count = 0;
  std::optional<WallTime> oldest{};  // When the oldest of all kept events was published.
  std::uint64_t damaged = 0;         // Kept events that could not be read.

  void fields(auto& f) { f.number(count).time(oldest).number(damaged); }
};

struct ChangeOutbox {
  static constexpr Kind kKind{113};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // A number, or for kReplay a ReplayReport.
  enum class How : std::uint8_t {
    kNudge,
    kStart,
    kStop,
    kRelayOnce,
    kPurgeOnce,
    kRetry,
    kDiscard,
    kPause,
    kResume,
    kDrop,
    kRemove,
    kForward,
    kReplay
  };
  bool repeat = false;
  How how = How::kNudge;
  std::string destination{};
  std::optional<EventId> id{};  // For kReplay, a new ID by which the node recognizes a repeat.
  NodeId at{};  // The node whose outbox is meant. Zero means the caller's owner node.
  // kRetry and kDiscard take at most this many rows of each destination, oldest first. Zero means
  // all rows.
  std::uint64_t most = 0;
  std::string to{};                 // The stream that gets the rows of kForward.
  std::optional<WallTime> since{};  // kReplay takes the events that were published from then on.

  NodeId addressee() const { return at; }
  void fields(auto& f) {
    f.flag(repeat).number(how, static_cast<std::uint64_t>(How::kReplay));
    f.text(destination, kDestinationBytes).id(id);
    f.id(at).number(most).bin(to, limits::kFrameBytes).time(since);
  }
};

}  // namespace headrace::call
