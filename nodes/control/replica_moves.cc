#include "nodes/control/replica_moves.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"

namespace headrace::control {

Result<void> MoveWatch::look(const Line& ask, const ReplicaSetInfo& set,
                             const std::vector<NodeId>& hosts) {
  id_pages_ = 0;
  for (const ReplicaInfo& info : set.hosts) {
    if (std::ranges::count(hosts, info.id) == 0) continue;
    const auto answer = ask(call::ReadReport{info.id});
    call::NodeReport report;
    if (!answer || !call::from_bytes(*answer, report)) {
      return fail(Code::kUnreachable, "node " + printable(info.name) + " does not answer, so its " +
                                          "earlier jobs may not be in the replica set " + set.name +
                                          " yet; start that node, and repeat the call");
    }
    record(set, info, report.move);
    id_pages_ += hosts_.at(info.id).report.id_pages;
  }
  total_ = std::max(total_, left());
  return {};
}

void MoveWatch::record(const ReplicaSetInfo& set, const ReplicaInfo& info, BytesView report) {
  Host& host = hosts_[info.id] = {printable(info.name)};
  if (!call::from_bytes(report, host.report)) {
    host.warning = host.name + " has not reported its earlier work, which may not be in the set";
    return;
  }
  if (host.report.to == set.id) return;
  const std::string named = std::exchange(host.report, {}).named_owner;
  if (named.empty() || named == set.name || NodeId::parse(named) == set.id) {
    host.has_begun = false;
    host.report.moving = 1;
    host.report.awaited = "its work (it has not yet learned that the set is active)";
  } else {
    host.warning = host.name + " keeps its jobs outside the set, because of its option `owner`";
  }
}

bool MoveWatch::knows_all_work() const {
  return std::ranges::all_of(hosts_, [](const auto& one) { return one.second.has_begun; });
}

std::uint64_t MoveWatch::left() const {
  std::uint64_t count = 0;
  for (const auto& [id, host] : hosts_) count += host.report.moving;
  return count;
}

std::string MoveWatch::awaited() const {
  for (const auto& [id, host] : hosts_) {
    if (host.report.moving > 0) return host.name + " to move " + host.report.awaited;
  }
  return {};
}

std::vector<std::string> MoveWatch::warnings() const {
  std::vector<std::string> lines;
  for (const auto& [id, host] : hosts_) {
    if (!host.warning.empty()) lines.push_back(host.warning);
    if (host.report.moving > 0) {
      lines.push_back(host.name + " is still moving its earlier work into the set, so that work " +
                      "is on one disk; repeat the call to wait for the move");
    }
    for (const std::string& line : host.report.stays)
      lines.push_back("only on the disk of " + host.name + ": " + line);
  }
  return lines;
}

}  // namespace headrace::control
