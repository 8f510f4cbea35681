// Single rules of the replicas, in a set without chance. tests/sim/raft_test.cc has the random faults.
#include "core/replica/replica.h"
#include "core/base/reason.h"

#include <array>
#include <catch2/catch.hpp>

#include "core/replica/founding.h"
#include "core/replica/survival.h"
#include "core/store/memory_store.h"

namespace headrace::replica {
namespace {

// Every read fails for one reason.
class FailingRows final : public Snapshot, public Cursor {
 public:
  explicit FailingRows(Reason reason) : reason_(reason) {}
  Result<std::optional<Bytes>> get(BytesView) const override { return fail(status().error()); }
  std::unique_ptr<Cursor> cursor() const override { return std::make_unique<FailingRows>(reason_); }
  void seek(BytesView) override {}
  void seek_before(BytesView) override {}
  bool valid() const override { return false; }
  void next() override {}
  void previous() override {}
  BytesView key() const override { return {}; }
  BytesView value() const override { return {}; }
  Result<void> status() const override { return fail(Code::kStore, reason_, "any words"); }

 private:
  Reason reason_;
};

NodeId host_id(std::size_t number) { return NodeId::from_halves(1, number); }

// Three hosts whose disks and network answer at once. Host 0 founds the set and is its primary.
class ThreeHosts final {
 public:
  struct Host {
    std::unique_ptr<MemoryStore> store = std::make_unique<MemoryStore>(), copy{};
    std::unique_ptr<Replica> replica{};
    bool dead = false;
    bool disk_hangs = false;
    std::optional<Reason> reads_fail{};
    Nanos time_per_byte{};  // Of the data lane from this host.
    std::deque<std::pair<MonoTime, Send>> in_transit{};
    std::size_t data_bytes = 0;
  };

  ThreeHosts() {
    Random random(1);
    REQUIRE(found_set(*hosts_[0].store, random, "main", {{host_id(0), "h0"}}));
    for (std::size_t number = 0; number < hosts_.size(); ++number) open(number);
    pass(Millis{5'000});
    REQUIRE(primary().lease());
  }

  Host& operator[](std::size_t number) { return hosts_.at(number); }
  Replica& primary() { return *hosts_[0].replica; }
  const Now& now() const { return now_; }

  void add(std::size_t number) {
    REQUIRE(primary().add(now_, host_id(number), "h" + std::to_string(number)));
    pass(Millis{2'000});
  }
  // As a driver does after Ending::Why::kDamaged.
  void rebuild(std::size_t number) {
    hosts_.at(number).store = std::make_unique<MemoryStore>();
    open(number);
  }
  Result<void> remove(std::size_t number) {
    for (;; pass(Millis{50})) {
      auto done = primary().remove(now_, host_id(number));
      if (done || done.error().code != Code::kFull) return done;
    }
  }
  void pass(Millis time) {
    for (const MonoTime end = now_.mono + time; now_.mono < end;) {
      now_.mono += Millis{10};
      for (std::size_t number = 0; number < hosts_.size(); ++number) turn(number);
    }
  }

 private:
  void open(std::size_t number) {
    const Options options{.host = host_id(number), .seed = ++seed_};
    Host& host = hosts_.at(number);
    host.replica = std::make_unique<Replica>(options);
    if (host.replica->open(now_, *host.store->snapshot().value())) return;
    host.replica = std::make_unique<Replica>(options);
    host.replica->open_blank(now_, {});
  }

  std::vector<Send> arriving(Host& from, const std::vector<Send>& sends) const {
    if (from.time_per_byte == Nanos{}) return sends;
    std::vector<Send> due;
    auto& queue = from.in_transit;
    for (const Send& send : sends) {
      if (send.lane == wire::Lane::kControl) {
        due.push_back(send);
        continue;
      }
      from.data_bytes += send.message.size();
      const MonoTime start = queue.empty() ? now_.mono : queue.back().first;
      queue.emplace_back(start + from.time_per_byte * std::ssize(send.message), send);
    }
    for (; !queue.empty() && queue.front().first <= now_.mono; queue.pop_front())
      due.push_back(std::move(queue.front().second));
    return due;
  }

  void turn(std::size_t number) {
    Host& host = hosts_.at(number);
    if (host.dead) return;
    const Output output = host.replica->end_turn(now_);
    for (const Send& send : arriving(host, output.sends)) {
      if (send.to.low() >= hosts_.size()) continue;  // For the set's node, which does not run here.
      wire::Reader in(send.message);
      in.array(SIZE_MAX);
      in.u64();
      if (Host& to = hosts_.at(send.to.low()); !to.dead)
        to.replica->receive(now_, host_id(number), in);
    }
    if (host.disk_hangs) return;
    for (const Commit& commit : output.commits) {
      host.store->write(commit.batch, true).value();
      host.replica->on_commit(now_, commit.number, commit.number);
    }
    for (const ReadTask& task : output.reads)
      host.replica->on_read(now_, host.reads_fail ? task(FailingRows(*host.reads_fail))
                                                  : task(*host.store->snapshot().value()));
    for (const CopyWrite& write : output.copy) {
      if (write.first) host.copy = std::make_unique<MemoryStore>();
      host.copy->write(write.batch, true).value();
      if (write.last) {
        host.store = std::move(host.copy);
        return open(number);
      }
      host.replica->on_copied(now_);
    }
  }

  Now now_;
  std::uint64_t seed_ = 0;
  std::array<Host, 3> hosts_;
};

WriteBatch one_row(BytesView value) {
  WriteBatch rows;
  rows.put("row", value);
  return rows;
}

bool has_row(Store* store) {
  return store != nullptr && store->snapshot().value()->get("row").value().has_value();
}

}  // namespace

TEST_CASE("A row with a wrong checksum ends the sender of a copy, and never reaches the receiver") {
  const bool damaged = GENERATE(false, true);
  ThreeHosts set;
  Bytes value = record::seal(1, "payload");
  if (damaged) value.back() = '?';
  REQUIRE(set[0].store->write(one_row(value), true));

  set.add(1);
  CHECK(has_row(set[1].store.get()) == !damaged);
  CHECK_FALSE(has_row(set[1].copy.get()));
  const auto& ending = set.primary().ending();
  CHECK((ending && ending->why == Ending::Why::kDamaged) == damaged);
}

TEST_CASE("A copy crosses a link of 2 Mbit/s once") {
  ThreeHosts set;
  REQUIRE(set[0].store->write(one_row(record::seal(1, Bytes(4'000'000, 'x'))), true));
  set[0].time_per_byte = Micros{4};
  set.add(1);
  set.pass(Millis{16'000});
  CHECK(has_row(set[1].store.get()));
  CHECK(set[0].data_bytes < 4'200'000);
}

TEST_CASE("A lack of descriptors during a copy does not mark the sender as damaged") {
  const bool lacks_descriptors = GENERATE(true, false);
  ThreeHosts set;
  set[0].reads_fail = lacks_descriptors ? Reason::kNoDescriptors : Reason::kIoFailed;
  set.add(1);
  const auto& ending = set.primary().ending();
  const auto expected = lacks_descriptors ? Ending::Why::kReadFailed : Ending::Why::kDamaged;
  CHECK((ending && ending->why == expected));
}

TEST_CASE("A host is removed only after the remaining quorum has answered again") {
  ThreeHosts set;
  set.add(1);
  set.add(2);
  (GENERATE(true, false) ? set[1].dead : set[1].disk_hangs) = true;
  const auto refused = set.remove(2);
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().message, Catch::Contains("no longer be a quorum"));
  CHECK(set.primary().view().hosts.size() == 3);

  CHECK(set.remove(1));
  set.pass(Millis{100});
  CHECK(set.primary().config()->members.size() == 2);
}

TEST_CASE("Damaged backups are rebuilt one at a time, and never at the cost of the quorum") {
  ThreeHosts set;
  set.add(1);
  set.add(2);
  const auto has_ended = [&](std::size_t number) { return set[number].replica->ending(); };
  set.primary().set_damage(false, set.now().mono);
  set[1].replica->set_damage(true, MonoTime::min());
  CHECK(survivable_losses(set.primary().view()) == 1);
  set.pass(Millis{500});
  CHECK(survivable_losses(set.primary().view()) == 0);
  set[2].replica->set_damage(true, MonoTime::min());
  set.pass(Millis{1'000});
  CHECK_FALSE(has_ended(1));  // The primary's verification is older than the report.
  CHECK(set.primary().wants_verification());
  CHECK_FALSE(set.primary().transfer(set.now(), host_id(1)));

  set[2].dead = true;  // It still counts as in touch when the verification ends.
  set.primary().set_damage(false, set.now().mono);
  set.pass(Millis{3'000});
  CHECK_FALSE(set.primary().wants_verification());
  CHECK_FALSE(has_ended(1));
  CHECK(set.primary().lease());

  set[2].dead = false;
  set.pass(Millis{1'000});
  const std::size_t first = has_ended(1) ? 1 : 2;
  const std::size_t second = 3 - first;
  REQUIRE(has_ended(first));
  CHECK_FALSE(has_ended(second));
  set.rebuild(first);
  set.pass(Millis{2'000});
  REQUIRE(has_ended(second));
  set.rebuild(second);
  set.pass(Millis{2'000});
  CHECK(set.primary().lease());
  CHECK(set.primary().config()->voters() == 3);
}

TEST_CASE("A damaged backup keeps its vote if the disk of the other backup has just hung") {
  ThreeHosts set;
  set.add(1);
  set.add(2);
  set[1].replica->set_damage(true, MonoTime::min());
  set.pass(Millis{500});
  set[2].disk_hangs = true;
  set.primary().set_damage(false, set.now().mono);
  set.pass(Millis{12'000});
  CHECK_FALSE(set[1].replica->ending());
  CHECK(set.primary().lease());
}

TEST_CASE("A damaged primary hands over to an intact host, and keeps a vote that the set needs") {
  ThreeHosts set;
  set.add(1);
  const bool both_damaged = GENERATE(false, true);
  set[1].replica->set_damage(both_damaged, MonoTime::min());
  set.pass(Millis{500});
  CHECK(set.primary().may_keep_vote() == !both_damaged);

  set[0].replica->set_damage(true, MonoTime::min());
  set.pass(Millis{1'000});
  set[1].replica->set_damage(both_damaged, set.now().mono);
  set.pass(Millis{1'000});
  CHECK(set[both_damaged ? 0 : 1].replica->lease());
  CHECK_FALSE(set[0].replica->ending());
  CHECK_FALSE(set[1].replica->ending());
}

TEST_CASE("Damaged replicas are the remaining quorum only if the host that leaves is not intact") {
  ThreeHosts set;
  set.add(1);
  set.add(2);
  set[1].replica->set_damage(true, MonoTime::min());
  set.pass(Millis{500});
  for (const std::size_t intact : {0U, 2U}) {
    const auto refused = set.primary().remove(set.now(), host_id(intact));
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Code::kInvalid);
  }
  set[2].dead = true;
  set.pass(Millis{3'000});
  CHECK(set.remove(2));
}

TEST_CASE("A removal does not count a replica that has been told to give up its vote") {
  ThreeHosts set;
  set.add(1);
  set.add(2);
  set[1].replica->set_damage(true, MonoTime::min());
  set.pass(Millis{500});
  set.primary().set_damage(false, set.now().mono);
  set.pass(Millis{500});
  REQUIRE(set[1].replica->ending());
  set[2].replica->set_damage(true, MonoTime::min());
  set.pass(Millis{500});
  const auto refused = set.primary().remove(set.now(), host_id(2));
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kInvalid);
}

TEST_CASE("A removal does not leave the quorum to a full disk") {
  ThreeHosts set;
  set.add(1);
  set.add(2);
  set[2].replica->set_room(false);
  set.pass(Millis{500});
  const auto refused = set.primary().remove(set.now(), host_id(1));
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kInvalid);
}

TEST_CASE("A learner that waits for its copy is not expected to reach the set's node") {
  ThreeHosts set;
  set.primary().set_node_open(true);
  set[1].disk_hangs = true;
  set.add(1);
  set.pass(limits::kReplicaNodeUnreached);
  CHECK_FALSE(set.primary().view().hosts.back().misses_node);
}

TEST_CASE("An entry is committed when two disks have it, even if neither is the primary's") {
  ThreeHosts set;
  set.add(1);
  set.add(2);
  const auto is_committed = [&] {
    const Index index = set.primary().propose(set.now(), one_row(record::seal(1, "payload")));
    REQUIRE(index > set.primary().applied());
    set.pass(Millis{100});
    return set.primary().committed() >= index;
  };

  set[0].disk_hangs = true;
  CHECK(is_committed());
  CHECK(set.primary().applied() < set.primary().committed());
  set[1].disk_hangs = true;
  CHECK_FALSE(is_committed());
}

}  // namespace headrace::replica
