// What a Program does with a simulated machine.
#include "core/store/meta.h"
#include "tools/sim/machine/process.h"

namespace headrace::sim {

void Machine::attend(const std::string& name, bool there) {
  input([name, there](Peer& peer, const Now&) { peer.attend(name, there); });
}

void Machine::rows_handled(Nanos took, const std::string& name, std::uint64_t count,
                           const std::optional<std::string>& error) {
  input_soon(took, [name, count, error](Peer& peer, const Now&) {
    peer.on_rows_handled(name, count, error);
  });
}

void Machine::set_room(bool room) {
  world_.trace.line(world_.events.now(), named() + (room ? " has room" : " has a full disk"));
  store_->set_room(room);
  world_.ledger.set_room(plan_.number, room);
  if (up()) input([room](Peer& peer, const Now&) { peer.set_room(room); });
}

std::unique_ptr<Snapshot> Machine::snapshot() const {
  if (!store_) return nullptr;
  auto snapshot = store_->snapshot();
  return snapshot ? std::move(*snapshot) : nullptr;
}

void Machine::restore(const WriteBatch& rows, bool moved) {
  kill();
  world_.trace.line(world_.events.now(), named() + " is restored" + (moved ? ", as moved" : ""));
  store_ = std::make_unique<MemoryStore>();
  HEADRACE_CHECK(store_->write(rows, true));
  shadow_.rebuild(*snapshot());
  ++place_;
  moved_ = moved;
}

SettingsTable stored_records(const Machine& machine) {
  const auto rows = machine.snapshot();
  SettingsTable table;
  HEADRACE_CHECK(rows && table.load(*rows).has_value());
  return table;
}

bool has_retired(const Machine& machine) {
  const auto rows = machine.snapshot();
  return rows && !meta::retired(*rows).value().empty();
}

}  // namespace headrace::sim
