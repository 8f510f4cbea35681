#include "nodes/handlers/runs.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "nodes/handlers/slots.h"

namespace headrace::runtime {

void Runs::add(const Now& now, Peer* peer, std::shared_ptr<const ConsumerEntry> consumer) {
  const auto key = consumer->key;
  if (peer != nullptr && consuming_) {
    const auto number = peer->add_consumer(now, consumer->config);
    numbers_[key] = number;
    by_number_[number] = {consumer, {}};
  }
  consumers_.emplace(key, std::move(consumer));
}

void Runs::stop(const Now& now, Peer* peer, std::uint64_t key) {
  consumers_.erase(key);
  const auto number = numbers_.find(key);
  if (number == numbers_.end()) return;
  const auto unstarted = withdraw(by_number_.at(number->second));
  if (peer != nullptr) {
    peer->stop_consumer(now, number->second);
    peer->not_started(now, unstarted);
  }
  std::erase(dirty_, number->second);
  by_number_.erase(number->second);  // its runs hold the handler
  numbers_.erase(number);
}

void Runs::stop_consuming(const Now& now, Peer* peer) {
  consuming_ = false;
  if (peer != nullptr) peer->stop_consuming(now);
  for (auto& [number, bound] : by_number_) {
    const auto unstarted = withdraw(bound);
    if (peer != nullptr) peer->not_started(now, unstarted);
  }
}

std::vector<job::RunId> Runs::withdraw(Bound& bound) {
  auto unstarted = bound.entry->slots->withdraw();
  std::move(bound.starts.begin(), bound.starts.end(), std::back_inserter(unstarted));
  bound.starts.clear();
  std::vector<job::RunId> runs;
  for (const auto& state : unstarted) {
    runs.push_back(state->run);
    runs_.erase(state->run);
  }
  return runs;
}

void Runs::bind(const Now& now, Peer& peer, std::uint64_t era) {
  for (auto& [number, bound] : by_number_) withdraw(bound);
  for (const auto& [run, state] : runs_) state->disown();
  runs_.clear();
  dirty_.clear();
  numbers_.clear();
  by_number_.clear();
  era_ = era;
  for (const auto& [key, consumer] : std::exchange(consumers_, {})) add(now, &peer, consumer);
  if (!consuming_) peer.stop_consuming(now);
}

bool Runs::start(const Now& now, Peer& peer, StartJob start, StartCheck check) {
  const auto consumer = by_number_.find(start.consumer);
  if (consumer == by_number_.end() || !consuming_) {
    peer.not_started(now, {start.run});
    return false;
  }
  Bound& bound = consumer->second;
  auto state = std::make_shared<RunningJobState>();
  state->consumer = bound.entry;
  state->job = std::move(start.job);
  state->era = era_;
  state->run = start.run;
  state->start_check = std::move(check);
  runs_.emplace(start.run, state);
  if (bound.starts.empty()) dirty_.push_back(start.consumer);
  bound.starts.push_back(std::move(state));
  return true;
}

void Runs::flush() {
  for (const auto number : dirty_) {
    Bound& bound = by_number_.at(number);
    bound.entry->slots->add(bound.starts);
  }
  dirty_.clear();
}

void Runs::stop(const StopJob& stop) {
  const auto found = runs_.find(stop.run);
  if (found == runs_.end()) return;
  found->second->kill_at = stop.kill_at;
  found->second->stop(stop.reason);
  if (stop.over) found->second->disown();
}

void Runs::withdraw(const Now& now, Peer& peer, job::ConsumerNumber consumer) {
  if (const auto at = by_number_.find(consumer); at != by_number_.end()) peer.not_started(now, withdraw(at->second));
}

void Runs::take_notes(const Now& now, Peer& peer, std::uint64_t era, job::RunId run) {
  const auto found = runs_.find(run);
  if (era != era_ || found == runs_.end()) return;
  if (found->second->is_confirmed) peer.on_job_confirmed(now, run);
  auto [notes, serial] = found->second->open_updates().take_notes();
  peer.on_job_notes(now, run, std::move(notes), serial);
}

void Runs::noted(const JobNoted& noted) {
  if (const auto found = runs_.find(noted.run); found != runs_.end()) found->second->open_updates().noted(noted.serial);
}

void Runs::stop_all(StopReason reason) {
  for (const auto& [run, state] : runs_) state->stop(reason);
}

bool Runs::in_grace(Nanos since) const {
  return std::any_of(runs_.begin(), runs_.end(),
                     [&](const auto& run) { return !run.second->over && since < run.second->job->terms->grace(); });
}

void Runs::waits(Peer& peer, std::uint64_t era, job::RunId run, bool waiting) {
  if (era == era_) peer.on_job_waiting(run, waiting);
}

void Runs::awaits(Peer& peer, std::uint64_t era, job::RunId run, const JobId& awaited) {
  if (era == era_) peer.on_job_awaits(run, awaited);
}

CallNumber Runs::waiting_call(job::RunId run, const JobId& awaited) const {
  const auto found = runs_.find(run);
  return found != runs_.end() && found->second->awaited == awaited ? found->second->waiting_call : 0;
}

void Runs::refuse_wait(const WaitRefused& refused) {
  const auto found = runs_.find(refused.run);
  if (found == runs_.end()) return;
  if (RunUpdates* updates = found->second->updates.load()) updates->refuse_wait(refused.awaited);
}

void Runs::ended(const Now& now, Peer& peer, JobEnded ended) {
  if (ended.era != era_) return;
  if (const auto run = runs_.extract(ended.run); run && run.mapped()->is_confirmed)
    peer.on_job_confirmed(now, ended.run);
  peer.on_job_ended(now, ended.run, std::move(ended.end), ended.took);
}

}  // namespace headrace::runtime
