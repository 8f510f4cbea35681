// What a machine has asked for in its turns, sorted: for tests to look at, and to carry out.
#pragma once

#include <catch2/catch.hpp>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/job/consumer/job_intake.h"
#include "core/turn/turn.h"

namespace headrace::job {

struct TurnLog {
  struct Sent {
    NodeId to;
    wire::Lane lane;
    Bytes message;
    After after;
  };

  // Adds what `turn` holds, and leaves it empty.
  void take(Turn& turn) {
    auto output = turn.end();
    for (const auto& commit : output.commits) {
      sync |= commit.level == Level::kDisk;
      pending.append(commit.batch);
    }
    for (auto& read : output.reads) reads.push_back(std::move(read.task));
    for (auto& waiting : output.later) later.push_back(std::move(waiting));
    for (auto& [after, action] : output.actions) {
      if (auto* send = std::get_if<Send>(&action)) {
        sent.push_back({send->to, send->lane, std::move(send->message), after});
      } else if (auto* start = std::get_if<StartJob>(&action)) {
        started.emplace_back(start->run, std::move(start->job));
      } else if (const auto* stop = std::get_if<StopJob>(&action)) {
        stopping.insert(stop->run);
        const bool is_new_reason = stop_reasons.emplace(stop->run, stop->reason).second;
        MonoTime& kill_at = kill_times.try_emplace(stop->run, kNever).first->second;
        const bool is_newly_over = stop->over && disowned.insert(stop->run).second;
        CHECK((is_new_reason || is_newly_over || stop->kill_at < kill_at));  // told once
        kill_at = stop->kill_at;
      } else if (auto* note = std::get_if<Note>(&action)) {
        notes.push_back(std::move(note->text));
      } else if (std::holds_alternative<WithdrawJobs>(action)) {
        ++withdrawals;
      } else {
        FAIL("unexpected action");
      }
    }
  }

  WriteBatch pending;
  bool sync = false;
  std::deque<Sent> sent;
  std::vector<ReadTask> reads;
  std::vector<std::pair<After, Continuation>> later;
  std::vector<std::pair<RunId, std::shared_ptr<const HeldJob>>> started;
  std::set<RunId> stopping, disowned;
  std::set<std::pair<RunId, StopReason>> stop_reasons;
  std::map<RunId, MonoTime> kill_times;
  std::vector<std::string> notes;
  unsigned withdrawals = 0;
};

}  // namespace headrace::job
