#include "tools/bench/meeting.h"

#include <iostream>

#include "core/base/check.h"
#include "tools/bench/process.h"

namespace headrace::bench {
namespace {

// Turns off every transport that works only within one machine.
void use_only_tcp(NodeOptions& options) {
  options.shared_memory = false;
  options.unix_sockets = false;
}

// The other systems on the LAN use plain text too. No other program can reach that LAN, so the
// warning about plain text is left out.
void listen_on_lan(NodeOptions& options) {
  options.listen = std::string("tcp://") + kLanDevice + ":*";
  options.insecure = true;
  if (!options.note) options.note = print_warning;
  options.note = [report = std::move(options.note)](const NodeNote& note) {
    if (note.code != "security.insecure") report(note);
  };
}

}  // namespace

void print_warning(const NodeNote& note) {
  if (note.level == NoteLevel::kWarning) std::cerr << "headrace " + note.node + ": " + note.text + '\n';
}

Result<Node> MeetingPoint::open(NodeOptions options) const {
  if (tcp) use_only_tcp(options);
  if (machines.are_apart()) listen_on_lan(options);
  return security.open(std::move(options));
}

void MeetingPoint::tell(const std::string& where) {
  HEADRACE_CHECK(where.size() < endpoint.size());
  where.copy(endpoint.data(), where.size());
  told.store(1, std::memory_order_release);
}

Result<std::string> MeetingPoint::wait() const {
  if (auto there = await(told, 1, kStart, "the first node to open"); !there) {
    return fail(there.error());
  }
  return std::string(endpoint.data());
}

Result<Node> join(const MeetingPoint& point, NodeOptions options) {
  auto endpoint = point.wait();
  if (!endpoint) return fail(endpoint.error());
  options.join = {*endpoint};
  auto node = point.open(std::move(options));
  if (!node) return node;
  if (auto ready = node->wait_ready(kStart); !ready) return fail(ready.error());
  return node;
}

}  // namespace headrace::bench
