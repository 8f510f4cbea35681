// Calls about schedules, answered by a ScheduleAnswer. calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/call/action.h"
#include "core/call/fields.h"
#include "core/call/schedule_codec.h"
#include "core/wire/settings.h"
#include "headrace/limits/fields.h"

namespace headrace::call {

struct ChangeSchedule {
  static constexpr Kind kKind{116};
  static constexpr Server kServer = Server::kAnyStore;
  static constexpr bool kChanges = true;
  using Answer = Bytes;
  enum class How : std::uint8_t { kSet, kSuspend, kResume, kRemove, kPrune, kRun, kMove };
  How how = How::kSet;
  std::string name{};
  wire::ChangeId change{};  // For kRun, the ID of the new job or event.
  Declarer by{};
  ScheduleDefinition definition{};
  // For kPrune and with `may_rename`, the schedule::name_hash() of each name that the caller
  // declares, ascending.
  std::vector<std::uint64_t> keep{};
  NodeId at{};      // The answering node. Zero means any node with a store.
  WallTime time{};  // For kRun, `$due`. Otherwise the answering node sets the time of arrival.
  bool repeat = false;
  std::uint64_t handler = 0;  // For kSet, goes into the advert of the caller's own node. Not sent.
  bool changes_advert = false;         // The call has changed what this node declares. Not sent.
  NodeId to{};                         // The new home node of kMove.
  std::string credential{}, tenant{};  // Of the caller. The answering node sets both. Not sent.
  ProgramIdentity program{};           // For kSet by a program.
  bool may_rename = false;             // For kSet by a program that has just started.

  Action action() const {
    const bool declares = how == How::kPrune || by.kind == DeclaredBy::kFile;
    return declares ? Action::kDeclareSchedules : Action::kManage;
  }
  NodeId addressee() const { return at; }
  void fields(auto& f) {
    f.number(how, static_cast<std::uint64_t>(How::kMove))
        .text(name, limits::kScheduleNameBytes)
        .id(change);
    f.one(by).one(definition).numbers(keep, limits::kSettings, UINT64_MAX).id(at);
    f.time(time).flag(repeat).id(to);
    f.later_if(!program.names.empty(), [&] { f.one(program).flag(may_rename); });
  }
};

struct ViewSchedules {
  static constexpr Kind kKind{117};
  static constexpr Server kServer = Server::kAnyStore;
  static constexpr Action kAction = Action::kRead;
  using Answer = Bytes;
  std::string name{};
  bool page = false;      // Asks for a page of the schedules that sort after `name`.
  bool outdated = false;  // Only schedules that the caller must correct: see schedule::Redeclarer.

  void fields(auto& f) { f.text(name, limits::kScheduleNameBytes).flag(page).flag(outdated); }
};

}  // namespace headrace::call
