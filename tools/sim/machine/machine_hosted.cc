// What a simulated machine does as the host of a replica set, or as the node of that set.
#include "tools/sim/machine/process.h"

namespace headrace::sim {

void Machine::send(std::vector<Send> sends) {
  for (Send& one : sends) act(one);
  flush_links();
}

void Machine::set_hosted(const std::optional<HostedSet>& set) {
  input([set](Peer& peer, const Now& at) { peer.set_hosted(at, set); });
}

void Machine::open_at(const Site& site, Incarnation incarnation) {
  const bool is_first = host_ == nullptr;
  host_ = site.host;
  lodging_ = site.lodging;
  address_ = site.address;
  store_ = site.store;
  plan_.seeds = {control_endpoint(host_->plan().number)};
  // Only the next primary shows which of the last commits have survived.
  shadow_.rebuild(*snapshot());
  world_.ledger.reopened(plan_.number);
  if (program_ != nullptr && !is_first) program_->ended(plan_.number, false);
  incarnation_ = incarnation;
  moved_ = true;
  reopened_ = false;
  begin_process();
}

void Machine::become_next_set() {
  HEADRACE_CHECK(!up());
  id_ = NodeId::from_halves(id_.high() + 1, world_.random.next());
  world_.ledger.replace_machine(plan_.number, id_);
  store_ = std::make_shared<MemoryStore>();
  shadow_.rebuild(*snapshot());
}

void Machine::committed(CommitNumber number) { process_->disk.committed(number); }

}  // namespace headrace::sim
