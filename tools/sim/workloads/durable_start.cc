// DurablePrograms: latecomers, which are stores that start together and publish at once.
//
// A latecomer is new, or it last ran before the registrations were made. The records of the other
// stores reach it late, while the latecomers reach each other at once. The nodes of the
// registrations are often down meanwhile, so that no advert gives the registrations away.
#include "core/wire/settings.h"
#include "tools/sim/workloads/durable_programs.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::seconds kEarlyRun{3};    // of the latecomers whose records will be stale
constexpr std::chrono::seconds kFoundDead{15};  // a killed node, by all

}  // namespace

bool DurablePrograms::is_latecomer(MachineNumber at) const {
  return at < scenario_.owners && at + scenario_.latecomers >= scenario_.owners;
}

void DurablePrograms::run_latecomers_early() {
  declare_from_ = world_.events.now() + kEarlyRun;
  for (MachineNumber at = 0; at < scenario_.owners; ++at) {
    if (is_latecomer(at) && world_.random.chance(0.5)) machine(at).start();
  }
  world_.events.run_until(declare_from_);
  for (MachineNumber at = 0; at < scenario_.owners; ++at) {
    if (is_latecomer(at)) machine(at).kill();
  }
}

void DurablePrograms::plan_latecomers() {
  if (world_.random.chance(0.6)) {
    for (const Destination& to : plan_.destinations) machine(to.at).kill();
    world_.events.run_until(world_.events.now() + kFoundDead);
  }
  for (MachineNumber at = 0; at < scenario_.owners; ++at) {
    if (!is_latecomer(at)) continue;
    sites_[at].no_records_until = world_.events.now() + up_to(3000);
    world_.events.after(up_to(20), [this, at] { machine(at).start(); });
    for (int i = 0; i < 4; ++i)
      world_.events.after(Millis{20} + up_to(800), [this, at] { publish(at, 0); });
  }
}

bool DurablePrograms::sends_records(MachineNumber at, Send& send, wire::Kind kind,
                                    wire::Reader& in) {
  wire::SettingDigest digest;
  if (world_.plant == Plant::kTrustsAnyStore && kind == wire::Kind::kSettingDigest &&
      decode(in, digest)) {
    digest.up_to_date = true;
    send.message.clear();
    encode(send.message, digest);
  }
  return world_.calm || is_latecomer(at) ||
         world_.events.now() >= sites_[world_.ledger.machine_of(send.to)].no_records_until;
}

}  // namespace headrace::sim
