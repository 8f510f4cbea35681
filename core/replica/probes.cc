#include "core/replica/probes.h"

namespace headrace::replica {
namespace {

constexpr Millis kProbeEvery{1'000};
constexpr std::size_t kProbePadding = 2'000;

}  // namespace

void Probes::send(const NodeId& to, Probe::Way way) {
  self_.send(to, {}, Probe{way, self_.turn.mono.time_since_epoch(), Bytes(kProbePadding, '\0')});
}

void Probes::tick() {
  const MonoTime now = self_.turn.mono;
  if (now < next_timer()) return;
  due_at_ = now + kProbeEvery;
  const Config& config = self_.config();
  std::erase_if(self_.probed_at,
                [&](const auto& one) { return config.find(one.first) == nullptr; });
  self_.unreached.clear();
  for (const Member& member : config.members) {
    if (member.host == self_.options.host) continue;
    if (now >=
        self_.probed_at.try_emplace(member.host, now).first->second + limits::kReplicaLateAfter)
      self_.unreached.push_back(member.host);
    send(member.host, Probe::Way::kToHost);
  }
  const bool is_backup =
      self_.hears_primary() && !self_.primary.is_zero() && self_.primary != self_.options.host;
  if (!is_backup || config.phase == Phase::kForming) return;
  send(config.set, Probe::Way::kToNodeControl);
  send(config.set, Probe::Way::kToNodeData);
}

void Probes::on_probe(const NodeId& from, const Head& head, const Probe& probe) {
  self_.send(from, head.from, ProbeReply{probe.sent, self_.read_clock()});
}

void Probes::on_reply(const NodeId& from, const ProbeReply& reply) {
  const MonoTime sent{reply.sent};
  const auto answered = self_.probed_at.find(from);
  if (answered == self_.probed_at.end() || sent < answered->second || sent > self_.turn.mono)
    return;
  answered->second = sent;
  self_.clocks.record(self_.turn, from, sent, reply.clock);
  if (self_.turn.mono < sent + limits::kReplicaLateAfter) std::erase(self_.unreached, from);
}

}  // namespace headrace::replica
