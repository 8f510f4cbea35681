// Messages to one replica of a set with three voters and a learner:
//
//   role, [control, size, message without its kind]...
//
// The role is 0 for a backup, 1 for a primary and 2 for a blank replica. In `control`, bits 0 and 1
// name the sender, and bits 2 and 3 the time that passes afterwards. Bit 4 proposes an entry. Bit 5
// corrects the IDs, times and checksums of the message, which a fuzzer cannot guess.
//
// No message ends the process or breaks an invariant. Each one is also tried as an entry of the log.
#include <array>
#include <cstdint>

#include "core/base/check.h"
#include "core/replica/replica.h"
#include "core/store/memory_store.h"

namespace headrace::replica {
namespace {

constexpr std::size_t kMostMessages = 128;
constexpr std::array kWaits{Millis{0}, Millis{200}, Millis{1'000}, Millis{11'000}};
constexpr unsigned kPropose = 16, kCorrect = 32;

NodeId host_id(std::uint64_t number) { return NodeId::from_halves(1, number); }
ReplicaId replica_id(std::uint64_t number) { return ReplicaId::from_halves(2, number); }

Config first_config() {
  Config config{.set = host_id(9), .name = "main", .generation = 1, .phase = Phase::kActive};
  for (std::uint64_t i = 0; i < 4; ++i)
    config.members.push_back({host_id(i), "host", replica_id(i), i < 3});
  return config;
}

WriteBatch some_rows() {
  WriteBatch rows;
  record::put(rows, "key", 1, Bytes(35, 'v'));
  return rows;
}

// Drives host 0, whose disk answers at once.
class Driver final {
 public:
  explicit Driver(unsigned role) {
    WriteBatch rows = some_rows();
    put_row(rows, BallotRow{.id = replica_id(0), .host = host_id(0), .term = 1});
    put_row(rows, BaseRow{2, 1});
    put_row(rows, AppliedRow{2});
    put_row(rows, ConfigRow{first_config()});
    HEADRACE_CHECK(role == 2 || store_->write(rows, true));
    open();
    if (role != 1) return;
    wait(Millis{4'000});
    receive(1, encode({{.term = 1}, VoteReply{true, 1, true}}), true);
    receive(1, encode({{.term = 2}, VoteReply{false, 2, true}}), true);
    HEADRACE_CHECK(replica_->is_primary());
  }

  void receive(std::uint64_t from, Bytes bytes, bool correct) {
    if (correct) {
      wire::Reader in = behind_kind(bytes);
      if (auto message = decode(in)) bytes = encode(corrected(from, std::move(*message)));
    }
    wire::Reader in = behind_kind(bytes);
    replica_->receive(now_, host_id(from), in);
    settle();
  }
  void propose() { replica_->propose(now_, some_rows()); }
  void wait(Millis span) {
    now_.mono += span;
    settle();
  }

 private:
  static wire::Reader behind_kind(const Bytes& bytes) {
    wire::Reader in(bytes);
    in.array(SIZE_MAX);
    in.u64();
    return in;
  }

  Message corrected(std::uint64_t from, Message message) const {
    message.head = {host_id(9), 1, message.head.term, replica_id(from),
                    replica_->context().ballot.id};
    if (auto* reply = std::get_if<HeartbeatReply>(&message.body)) {
      reply->addressed = replica_id(from);
      reply->sent = now_.mono.time_since_epoch();
      if (reply->applied == 1) message.head.from = replica_id(8);  // The host has a new replica.
    } else if (auto* append = std::get_if<Append>(&message.body)) {
      for (Bytes& entry : append->entries) entry = record::seal(1, entry);
    } else if (auto* piece = std::get_if<CopyPiece>(&message.body)) {
      piece->bytes = record::seal(1, piece->bytes);
    }
    return message;
  }

  void open() {
    const Options options{.host = host_id(0),
                          .piece_bytes = 32,
                          .page_bytes = 32,
                          .window_bytes = 1'000,
                          .log_bytes = 1'000};
    if (!replica_.emplace(options).open(now_, *store_->snapshot().value()))
      replica_.emplace(options).open_blank(now_, {});
    settle();
  }

  void settle() {
    for (int turns = 0;; ++turns) {
      HEADRACE_CHECK(turns < 10'000);
      const Output output = replica_->end_turn(now_);
      replica_->invariants();
      static_cast<void>(replica_->view());
      for (const Commit& commit : output.commits) {
        HEADRACE_CHECK(store_->write(commit.batch, true));
        replica_->on_commit(now_, commit.number, commit.number);
      }
      for (const ReadTask& task : output.reads)
        replica_->on_read(now_, task(*store_->snapshot().value()));
      for (const CopyWrite& write : output.copy) {
        if (write.first) copy_ = std::make_unique<MemoryStore>();
        HEADRACE_CHECK(copy_ && copy_->write(write.batch, true));
        if (!write.last) replica_->on_copied(now_);
      }
      if (!output.copy.empty() && output.copy.back().last) {
        store_ = std::move(copy_);
        return open();
      }
      if (output.commits.empty() && output.reads.empty() && output.copy.empty()) return;
    }
  }

  Now now_;
  std::unique_ptr<MemoryStore> store_ = std::make_unique<MemoryStore>(), copy_;
  std::optional<Replica> replica_;
};

void try_as_entry(const Bytes& sealed) {
  const auto entry = Entry::open(sealed);
  if (!entry) return;
  WriteBatch rows, again;
  entry->apply(rows);
  const auto config = entry->config();
  const Entry same = config ? Entry(entry->term(), *config) : Entry(entry->term(), rows);
  const auto opened = Entry::open(same.sealed());
  HEADRACE_CHECK(opened && opened->term() == entry->term() && opened->config() == config);
  opened->apply(again);
  HEADRACE_CHECK(again.count() == rows.count() && again.bytes() == rows.bytes());
}

void play(BytesView input) {
  const auto take = [&]() -> unsigned {
    const auto byte = static_cast<unsigned char>(input.front());
    input.remove_prefix(1);
    return byte;
  };
  Driver driver(take() % 3);
  for (std::size_t count = 0; input.size() > 2 && count < kMostMessages; ++count) {
    const unsigned control = take();
    const unsigned size = take();
    const Bytes message(input.substr(0, size));
    input.remove_prefix(message.size());
    try_as_entry(message);
    try_as_entry(record::seal(1, message));
    driver.receive(control % 4, "\x92\x11" + message, (control & kCorrect) != 0);
    if ((control & kPropose) != 0) driver.propose();
    driver.wait(kWaits.at(control / 4 % 4));
  }
}

}  // namespace
}  // namespace headrace::replica

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size > 0) headrace::replica::play({reinterpret_cast<const char*>(data), size});
  return 0;
}
