#include "nodes/database/destinations.h"

#include <algorithm>

#include "headrace/outbox.h"

namespace headrace::database {
namespace {

constexpr Millis kReadEvery{1'000}, kReadTimeout{3'000};

// A registration also receives the events below its topic.
bool covers(const TopicPattern& pattern, std::string_view topic) {
  while (!pattern.matches(topic)) {
    const auto dot = topic.rfind('.');
    if (dot == std::string_view::npos || pattern.form() != TopicPattern::Form::kTopic) return false;
    topic = topic.substr(0, dot);
  }
  return true;
}

}  // namespace

void Destinations::begin_delays() {
  backlogs_ = {};
  lasting_.reset();
  awaited_queues_.clear();
  read_at_ = {};
}

Result<bool> Destinations::refresh(Node& node, MonoTime now) {
  auto changed = refresh_backlogs(node, now);
  if (!changed) return changed;
  return refresh_queues(node, now).map([&](bool other_queues) { return other_queues || *changed; });
}

Result<bool> Destinations::refresh_backlogs(Node& node, MonoTime now) {
  constexpr unsigned kFull = 100;
  if (backlogs_.is_hidden || now < backlogs_.read_at) return false;
  const auto info = node.outbox().info();
  if (!info && info.error().code != Code::kForbidden) return fail(info.error());
  if (!info) return backlogs_.is_hidden = true;
  backlogs_.read_at = now + kReadEvery;
  const auto before = std::pair(backlogs_.full, backlogs_.matched);
  if (backlogs_.matched || info->unmatched_percent == kFull) backlogs_.matched.emplace();
  for (const DestinationInfo& to : info->destinations) {
    const auto pattern = TopicPattern::parse(to.topic);
    if (!pattern) continue;  // The registration was removed.
    if (backlogs_.matched) backlogs_.matched->insert(*pattern);
    if (to.backlog_percent == kFull) backlogs_.full.insert_or_assign(to.label(), *pattern);
  }
  return before != std::pair(backlogs_.full, backlogs_.matched);
}

Result<bool> Destinations::refresh_queues(Node& node, MonoTime now) {
  if (now < read_at_) return false;
  std::vector<job::QueueSpec> queues;
  job::TaskTable tasks;
  Value::Array routes;
  for (const auto prefix : {job::kQueueRecords, job::kTaskRecords}) {
    const auto records = node.settings().list(std::string(prefix), kReadTimeout);
    if (!records && records.error().code != Code::kForbidden) return fail(records.error());
    if (!records) {
      read_at_ = MonoTime::max();
      return false;
    }
    for (const Setting& record : *records) {
      const auto options = record.value.as<ParamSet>().value_or(ParamSet{});
      routes.emplace_back(record.name);
      for (const char* name : {"topics", "rank", "options.queue"})
        routes.push_back(options.get<Value>(name).value_or(Value{}));
      // The owner node ignores invalid options too.
      if (prefix == job::kQueueRecords) queues.push_back({record.name.substr(prefix.size())});
      static_cast<void>(prefix == job::kQueueRecords ? job::read_options(queues.back(), options)
                                                     : tasks.read(options));
    }
  }
  std::set<std::string> lasting;
  for (const job::QueueSpec& queue : queues) {
    if (!lasting_ || lasting_->contains(queue.name)) lasting.insert(queue.name);
  }
  lasting_ = std::move(lasting);
  const std::set<std::string> none;
  queues_ = std::make_shared<job::QueueTable>(std::move(queues), none, none, std::move(tasks));
  read_at_ = now + kReadEvery;
  return std::exchange(routes_, routes) != routes;
}

std::string Destinations::queue_of(const JobSpec& job, const std::string& named) const {
  if (!queues_) return order_ == RelayOrder::kTable ? "queue " + named : "all queues";
  if (!named.empty()) return queues_->find(named) ? "queue " + named : "unknown queues";
  const job::TaskOptions* task = queues_->tasks().find(job.topic, job.tags);
  return "queue " + queues_->of(job.topic, task ? task->queue : "").name;
}

bool Destinations::has_lasted(const std::string& queue) const {
  return queue.empty() || queue == job::kDefaultQueue || (lasting_ && lasting_->contains(queue));
}

void Destinations::note_keys(std::span<const Row> rows) {
  for (const Row& row : rows) {
    if (!row.item) continue;
    for (const JobSpec* job : jobs_of(row)) {
      if (!job->key.empty() && !has_lasted(job->queue))
        awaited_queues_.try_emplace(job->topic, row.key.seq, job->queue);
    }
  }
}

std::set<std::string> Destinations::backlogs_of(const DurableEvent& event) const {
  if (backlogs_.is_hidden) return {"events"};
  const auto is_covered = [&](const TopicPattern& by) { return covers(by, event.topic); };
  if (backlogs_.matched && std::ranges::none_of(*backlogs_.matched, is_covered))
    return {"unmatched events"};
  std::set<std::string> names;
  for (const auto& [label, pattern] : backlogs_.full) {
    if (is_covered(pattern)) names.insert("registration " + label);
  }
  return names;
}

std::set<std::string> Destinations::of(const Row& row) const {
  if (!row.item) return {};
  const auto* event = std::get_if<DurableEvent>(&*row.item);
  if (event != nullptr) {
    if (auto names = backlogs_of(*event); !names.empty()) return names;
  }
  std::set<std::string> names;
  for (const JobSpec* job : jobs_of(row)) {
    const auto awaited = awaited_queues_.find(job->topic);
    const bool follows = job->queue.empty() && awaited != awaited_queues_.end() &&
                         awaited->second.first < row.key.seq;
    const std::string& queue = follows ? awaited->second.second : job->queue;
    if (order_ != RelayOrder::kTable || !has_lasted(queue)) names.insert(queue_of(*job, queue));
  }
  if (names.empty()) names.insert(order_ == RelayOrder::kTable ? "the table" : "events");
  return names;
}

}  // namespace headrace::database
