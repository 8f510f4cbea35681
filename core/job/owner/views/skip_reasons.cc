#include "core/job/owner/views/skip_reasons.h"

#include <algorithm>
#include <array>

#include "core/base/words.h"
#include "core/queue/node_limits.h"
#include "core/rows/hosts.h"

namespace headrace::job {
namespace {

// If the consumers of a topic have different reasons, the first of these is the likeliest mistake.
constexpr std::array<std::string_view, 6> kSkipsByRank{"drained", "suspended", "silent",
                                                       "limit",   "nodes",     "queues"};
// The reasons after the first three may only describe workers that are meant for other jobs.
constexpr int kSkipsOfOwnWorkers = 3;

auto rank_of_skip(const Skip& skip) { return std::ranges::find(kSkipsByRank, skip.reason); }

}  // namespace

Skip SkipReasons::of(const Window& window) const {
  if (window.silent) return {"silent", "it has not answered since its lease ran out"};
  if (window.share->most == 0) return of_barred(window);
  auto isolated = why_isolated(window);
  return isolated.empty() ? Skip{} : Skip{"isolation", "it " + isolated};
}

Skip SkipReasons::of_barred(const Window& window) const {
  const auto* node = nodes_.find(window.key.node);
  if (node == nullptr) return {};
  const NodeFacts& facts = node->facts;
  const QueueSpec& queue = window.queue->spec;
  if (!queue.is_served_by(facts.tags))
    return {"queues", "its --queues option leaves out queue " + queue.name};
  if (!queue.admits(facts.tags))
    return {"nodes", "the `nodes` option of queue " + queue.name + " excludes it"};
  if (nodes_.is_drained(facts)) {
    const auto& host = host_of(facts.name, facts.tags);
    return {"drained", "its host " + host + " is drained", host};
  }
  if (auto name = nodes_.suspended_as(window.key.node, facts); !name.empty())
    return {"suspended", "its node is suspended", std::move(name)};
  return {"limit", "--limit gives this process no place in queue " + queue.name};
}

std::string SkipReasons::why_isolated(const Window& window) const {
  const ActiveJob* run = active_.find(window.consumer->lone_job);
  if (run == nullptr || !run->job->extended->alone ||
      run->job->dispatch->consumer != window.key.node)
    return {};
  return "runs job " + run->job->id.hex() + " alone, because that job has lost earlier workers";
}

bool SkipReasons::has_limit(const Window& window) const {
  const auto* node = nodes_.find(window.key.node);
  return node != nullptr &&
         NodeLimits(node->facts.tags).of(window.queue->spec.name) == window.share->most &&
         window.share->most != NodeLimits::kNone;
}

Skip SkipReasons::of_unconsumed(const LaneSet& topic) const {
  const std::string& name = topic.name->topic;
  Skip first;
  NodeId worker;
  for (const Window* window : dispatcher_.windows_for(topic)) {
    if (window->sender.away()) continue;
    Skip skip = of(*window);
    if (rank_of_skip(skip) >= rank_of_skip(first)) continue;
    first = std::move(skip);
    worker = window->key.node;
  }
  if (!first.reason.empty())
    first.why = "worker " + nodes_.worker_name(worker) + " consumes " + name + ", but " + first.why;
  if (rank_of_skip(first) < kSkipsByRank.begin() + kSkipsOfOwnWorkers) return first;

  const auto* last = nodes_.last_worker_of(name, topic.queue->spec);
  const std::string nobody = "no node consumes " + name;
  if (last == nullptr) return first.reason.empty() ? Skip{"no_worker", nobody} : first;
  const std::string gone = last->worker + ", has been gone since " + format_time(last->time);
  if (first.reason.empty()) return {"lost", nobody + "; its last worker, " + gone};
  // A deploy with a wrong option looks the same as a lost worker, so both facts are named.
  return {"lost", "the last worker for these jobs, " + gone + "; " + first.why};
}

std::string SkipReasons::why_at_limit(const LaneSet& topic) const {
  for (const Window* window : dispatcher_.windows_for(topic)) {
    const Share& share = *window->share;
    if (!window->open() || share.most == 0 || share.held < share.most || !has_limit(*window))
      continue;
    return "queue " + topic.queue->spec.name + " is at the --limit of worker " +
           nodes_.worker_name(window->key.node);
  }
  return {};
}

std::string SkipReasons::why_busy(const LaneSet& topic) const {
  bool lacks_places = false;
  for (const Window* window : dispatcher_.windows_for(topic)) {
    if (!window->open()) continue;
    if (window->share->most == 0) {
      lacks_places = lacks_places || has_limit(*window);
    } else if (const auto isolated = why_isolated(*window); !isolated.empty()) {
      return "worker " + nodes_.worker_name(window->key.node) + ' ' + isolated;
    }
  }
  if (!lacks_places) return {};
  return "--limit gives the other processes no place in queue " + topic.queue->spec.name;
}

}  // namespace headrace::job
