// Finds the workers that fail many jobs in a row, and compares each with the other workers.
#include <algorithm>
#include <set>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/rows/hosts.h"
#include "headrace/limits/jobs.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

struct FailingWorker {
  const Member* member = nullptr;
  const QueueInfo* queue = nullptr;  // At one owner.
  const QueueConsumer* consumer = nullptr;
};

// Only a success resets the count of failures, so the count of an idle worker can be outdated.
bool failures_still_matter(const FailingWorker& worker) {
  const QueueInfo& queue = *worker.queue;
  if (worker.member->draining) return false;
  // With a retention of its own, the queue may delete failed jobs before anybody has seen them.
  const auto spec = spec_of(queue);
  const bool deletes =
      spec.keep_failed || spec.keep_failed_count.value_or(job::kNoLimit) != job::kNoLimit;
  if (queue.figures.unhandled > 0 || deletes) return true;
  if (queue.topics.empty()) return unfinished_in(queue.figures) > 0;
  return std::ranges::any_of(queue.topics, [](const QueuePart& topic) {
    return unfinished_in(topic.figures) > 0 && topic.figures.failed + topic.figures.cancelled > 0;
  });
}

// The other hosts that have workers for the same topics, by the outcome of their last runs.
struct OtherHosts {
  std::set<std::string> failing, succeeding;
};

OtherHosts compare_hosts(const Survey& survey, const FailingWorker& worker) {
  OtherHosts hosts;
  for (const QueueConsumer& other : worker.queue->consumers) {
    if (other.topics != worker.consumer->topics || other.barred ||
        other.succeeded + other.failed == 0)
      continue;
    const SurveyedNode* node = find_node(survey, other.node);
    if (node == nullptr || !is_live(node->member) || node->member.draining) continue;
    const auto& host = host_of(node->member.name, node->member.tags);
    if (host != host_of(worker.member->name, worker.member->tags))
      (other.failures_in_a_row > 0 ? hosts.failing : hosts.succeeding).insert(host);
  }
  return hosts;
}

Trouble describe_worker(const Survey& survey, const Criteria& criteria,
                        const FailingWorker& worker) {
  const auto command = [&](const std::string& words) {
    return "headrace " + words + node_option(criteria);
  };
  const auto name = display_name(*worker.member);
  const auto host = shell_word(host_of(worker.member->name, worker.member->tags));
  const bool paused = worker.consumer->paused_until.has_value();
  const auto others = compare_hosts(survey, worker);
  auto message = "Worker " + name + " failed " +
                 count_of(worker.consumer->failures_in_a_row, "job") + " in a row";
  Remedy first{"To compare the workers", command("queue show " + shell_word(worker.queue->name))};
  if (paused) {
    message += ", and is paused.";
    first = {"Once it is repaired", command("host resume " + host)};
  } else if (others.succeeding.size() > 2 * others.failing.size()) {
    message +=
        ", while workers succeed on " + count_of(others.succeeding.size(), "other host") + '.';
    first = {"To give its host no more jobs", command("host drain " + host)};
  } else if (!others.failing.empty()) {
    message += ". Workers fail on " + count_of(others.failing.size(), "other host") +
               " too, so look for the cause in the jobs or in a service that they use.";
  } else {
    message += ". The cause is not known, and there is no other host to compare with.";
  }
  return {paused ? "worker.paused" : "worker.failing",
          paused ? Severity::kCritical : Severity::kWarning,
          name,
          message + " Last error: " + worker.consumer->last_error,
          {first,
           {"To run its failed jobs again",
            command("job retry --failed --worker " + host + " --everywhere")}}};
}

}  // namespace

// Each owner counts a worker's failures by itself, so the worst count stands for the worker.
std::vector<Trouble> find_failing_workers(const Survey& survey, const Criteria& criteria) {
  std::map<NodeId, FailingWorker> worst;
  const auto rank = [](const QueueConsumer& one) {
    return std::pair(one.paused_until.has_value(), one.failures_in_a_row);
  };
  for_each_queue(survey, [&](const SurveyedNode&, const QueueInfo& queue) {
    for (const QueueConsumer& consumer : queue.failing) {
      const SurveyedNode* node = find_node(survey, consumer.node);
      if (node == nullptr || !is_live(node->member)) continue;
      const FailingWorker worker{&node->member, &queue, &consumer};
      const bool fails = consumer.failures_in_a_row >= limits::kFailuresBeforePause &&
                         failures_still_matter(worker);
      if (!fails && !consumer.paused_until) continue;
      FailingWorker& known = worst[consumer.node];
      if (known.consumer == nullptr || rank(consumer) > rank(*known.consumer)) known = worker;
    }
  });
  std::vector<Trouble> troubles;
  troubles.reserve(worst.size());
  for (const auto& [id, worker] : worst)
    troubles.push_back(describe_worker(survey, criteria, worker));
  return troubles;
}

}  // namespace headrace::status
