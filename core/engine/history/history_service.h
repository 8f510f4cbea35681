// HistoryService: samples the owner's queues for the HistoryRecorder, and serves the history.
#pragma once

#include "core/engine/history/history_recorder.h"
#include "core/engine/store_parts.h"

namespace headrace {

class HistoryService final : public Service {
 public:
  using Service::Service;

  void open(const Snapshot& store) { recorder_.open(turn_, store); }
  void serve(Ticket ticket, call::ReadQueueHistory& call);
  void leave() { is_leaving_ = true; }
  // Call after the turn's other writes, because a large save may begin another commit.
  void end_turn();
  MonoTime next_sample() const { return recorder_.next_sample(); }

 private:
  history::OwnerCounts sample();
  void answer(Ticket ticket, const std::string& queue);

  history::HistoryRecorder recorder_;
  std::vector<std::pair<Ticket, std::string>> calls_;  // Of this turn, each with its queue.
  bool is_leaving_ = false;
};

}  // namespace headrace
