// Any bytes as a message of a stream, as a row that comes through one, and as each kind of row that a
// Relay finds in its store: it goes on, and what it has written opens.
#include "core/outbox/relay.h"
#include "core/store/memory_store.h"

using namespace headrace;
using namespace headrace::outbox;

namespace {

const NodeId kSelf = NodeId::from_halves(1, 1);

// A node that sends to itself.
class Alone final {
 public:
  Alone(MemoryStore& store, std::uint64_t seed)
      : store_(store),
        relay_(turn_.mono, {kSelf, "self", seed, {}, 0, false, [](const auto&, auto) {}}) {
    relay_.open(turn_, *store.snapshot().value()).value();
    relay_.set_registration(turn_, kSelf, "b",
                            DurableRecord{{.topic = "a", .every = Micros{1}}, {.max_attempts = 1}});
    relay_.set_conditions({.view = true});
    relay_.inbox("b").set_present(true);
  }

  void publish(BytesView row) {
    if (EventRow::read(row)) static_cast<void>(relay_.publish(turn_, {row}));
    relay_.hear_plain(turn_, "b", row);
  }
  void receive(BytesView message) {
    wire::Reader in(message);
    in.array(16);
    const auto kind = static_cast<wire::Kind>(in.u64(UINT8_MAX));
    relay_.receive(turn_, kSelf, kind, in, [](std::uint64_t) { return std::nullopt; });
  }
  void run(int turns) {
    relay_.look(turn_, {.destination = "b", .limit = 9}, [](const auto&) {});
    relay_.change(turn_, {.how = call::ChangeOutbox::How::kRetry}, [](Turn&, const auto&) {});
    for (; turns > 0; --turns) {
      relay_.end_turn(turn_);
      auto output = turn_.end();
      for (const auto& commit : output.commits) store_.write(commit.batch, true).value();
      for (const auto& read : output.reads) read.task (*store_.snapshot().value())(turn_);
      for (const auto& [after, go_on] : output.later) go_on(turn_);
      for (const auto& [after, action] : output.actions) {
        if (const auto* send = std::get_if<Send>(&action)) receive(send->message);
        if (std::holds_alternative<HandleRows>(action)) relay_.inbox("b").handled(0, "no");
      }
    }
    OutboxInfo info;
    HEADRACE_CHECK(call::from_body(call::to_body(relay_.info(turn_.mono)), info));
  }

 private:
  MemoryStore& store_;
  Turn turn_;
  Relay relay_;
};

std::vector<Bytes> keys_of_each_kind() {
  using Part = LineName::Part;
  const Bytes mark = Bytes(kSelf.raw()) + "b";
  std::vector<Bytes> keys{"Qm" + mark, "Qp" + mark, "Ka", "P" + Bytes(kSelf.raw())};
  for (const LineName& line :
       {LineName{LineName::Kind::kStream, kSelf, "b"}, LineName{LineName::Kind::kInbox, {}, "b"}}) {
    keys.insert(keys.end(), {line.key(Part::kHead), line.key(Part::kLife, 1),
                             line.key(Part::kChunk, 2), line.key(Part::kDead, 1)});
  }
  return keys;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const Bytes input(reinterpret_cast<const char*>(data + 1), size - 1);
  std::apply([&](auto... told) { (call::from_body(input, told), ...); },
             std::tuple<DurableRecord, OutboxInfo, RowPage>());
  const auto row = [](std::uint64_t id) {
    return EventRow{.id = EventId::from_halves(2, id), .topic = "a"}.bytes();
  };
  MemoryStore store;
  {
    Alone first(store, 1);
    first.publish(row(1));
    first.run(6);
    first.publish(row(2));
    first.publish(input);
    first.receive(input);
    first.run(1);
  }
  static const auto keys = keys_of_each_kind();
  WriteBatch batch;
  record::put(batch, keys[data[0] % keys.size()], kRowVersion, input);
  store.write(batch, true).value();
  Alone second(store, 2);
  second.publish(row(3));
  second.run(10);
  return 0;
}
