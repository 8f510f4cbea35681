#include "core/job_store/worker_names.h"

#include <algorithm>
#include <utility>

#include "core/base/words.h"
#include "core/job_store/rows.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {
namespace {

constexpr std::string_view kWorkerRowPrefix = "worker/";
constexpr std::size_t kWorkerRowBytes = limits::kWorkerNameBytes + 128;

keys::Key worker_key(const NodeId& node) { return keys::meta(kWorkerRowPrefix).raw(node.hex()); }

}  // namespace

void WorkerNames::open(const Snapshot& snapshot) {
  const auto prefix = keys::meta(kWorkerRowPrefix);
  const auto cursor = snapshot.cursor();
  for (cursor->seek(prefix); cursor->valid() && cursor->key().starts_with(prefix.view());
       cursor->next()) {
    auto in = body_of(cursor->value());
    const auto node = in.id<NodeId>();
    const auto seen = in.u64();
    const auto name = in.bin(limits::kWorkerNameBytes);
    const bool is_leaf = !in.at_end() && in.boolean();
    if (!in.ok()) continue;
    entries_[node] = {.name = std::string(name), .seen = seen, .is_leaf = is_leaf, .stored = true};
    serial_ = std::max(serial_, seen);
  }
}

void WorkerNames::remember(const NodeId& node, std::string_view name, const IsPresent& is_present,
                           bool is_leaf) {
  auto fitted = fit_text(name, limits::kWorkerNameBytes);
  if (fitted.empty() || (find(node) == fitted && this->is_leaf(node) == is_leaf)) return;
  Entry& entry = entries_[node];
  entry.name = std::move(fitted);
  entry.is_leaf = is_leaf;
  entry.seen = ++serial_;
  entry.changed = changed_ = true;
  while (entries_.size() > limits::kWorkerNames) {
    if (!forget_oldest(is_present)) break;
  }
}

// Returns false if all workers are present.
bool WorkerNames::forget_oldest(const IsPresent& is_present) {
  auto oldest = entries_.end();
  for (auto at = entries_.begin(); at != entries_.end(); ++at) {
    if (is_present(at->first)) {
      at->second.seen = serial_;
    } else if (oldest == entries_.end() || at->second.seen < oldest->second.seen) {
      oldest = at;
    }
  }
  if (oldest == entries_.end()) return false;
  if (oldest->second.stored) forgotten_.push_back(oldest->first);
  entries_.erase(oldest);
  return true;
}

std::string_view WorkerNames::find(const NodeId& node) const {
  const auto at = entries_.find(node);
  return at == entries_.end() ? std::string_view() : at->second.name;
}

bool WorkerNames::is_leaf(const NodeId& node) const {
  const auto at = entries_.find(node);
  return at != entries_.end() && at->second.is_leaf;
}

bool WorkerNames::has_leaves() const {
  return std::ranges::any_of(entries_, [](const auto& entry) { return entry.second.is_leaf; });
}

std::vector<NodeId> WorkerNames::matching(std::string_view worker) const {
  std::vector<NodeId> nodes;
  if (worker.empty()) return nodes;
  for (const auto& [node, entry] : entries_) {
    const std::string_view name = entry.name;
    const auto slash = name.find('/');
    if (name == worker || (slash != std::string_view::npos &&
                           (name.substr(0, slash) == worker || name.substr(slash + 1) == worker))) {
      nodes.push_back(node);
    }
  }
  return nodes;
}

bool WorkerNames::misses_any(const IsPresent& is_present) const {
  return std::ranges::any_of(entries_, [&](const auto& entry) { return !is_present(entry.first); });
}

void WorkerNames::write(Turn& turn) {
  if (!std::exchange(changed_, false)) return;
  for (const NodeId& node : std::exchange(forgotten_, {})) {
    turn.batch_with_room(Level::kOs, kWorkerRowBytes).erase(worker_key(node));
  }
  for (auto& [node, entry] : entries_) {
    if (!std::exchange(entry.changed, false)) continue;
    entry.stored = true;
    Bytes body;
    wire::Writer(body).id(node).u64(entry.seen).bin(entry.name).boolean(entry.is_leaf);
    record::put(turn.batch_with_room(Level::kOs, kWorkerRowBytes), worker_key(node), kRecordVersion,
                body);
  }
}

}  // namespace headrace::job
