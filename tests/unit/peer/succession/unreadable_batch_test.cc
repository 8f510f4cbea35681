// A transfer batch that cannot be read stops its transfer, loses nothing, and is reported.
#include "core/outbox/line_rows.h"
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

// The default queue has three jobs, and its move has begun. No batch has arrived.
struct BatchInFlight : TravelWorld {
  enum class Flaw : std::uint8_t { kBadJob, kBadEvents, kBadChecksum, kMissing };
  static constexpr const char* kUnreadable = "on its way there cannot be read";

  const outbox::LineName stream{outbox::LineName::Kind::kStream, other.id(), outbox::kTransfers};
  const Bytes key = stream.key(outbox::LineName::Part::kChunk, 1);
  std::vector<JobId> ids;

  BatchInFlight() {
    share();
    ids = add_jobs(3);
    pass_transfers(0);
    begin_move(owner, other);
    REQUIRE(until([&] { return stored_batch().has_value(); }));
    advance(Millis{1000});
  }

  std::optional<Bytes> stored_batch() { return owner.store.snapshot().value()->get(key).value(); }
  void spoil_stored_batch(Flaw flaw) {
    using Purpose = job::TransferLabel::Purpose;
    WriteBatch rows;
    if (flaw == Flaw::kMissing) {
      rows.erase(key);
    } else if (flaw == Flaw::kBadChecksum) {
      Bytes sealed = stored_batch().value();
      ++sealed[sealed.size() / 2];
      rows.put(key, sealed);
    } else {
      const auto purpose = flaw == Flaw::kBadJob ? Purpose::kMove : Purpose::kEvents;
      outbox::Chunk chunk{1, 1};
      wire::Writer(chunk.data).bin(job::transfer_row({owner.id(), purpose, "default"}, {}) + "?");
      chunk.put(rows, stream);
    }
    REQUIRE(owner.store.write(rows, true));
  }
  Bytes drop_unreadable_batches() {
    return request(call::ChangeOutbox{.how = call::ChangeOutbox::How::kDrop,
                                      .destination = outbox::kTransfers})
        .value();
  }
  static std::ptrdiff_t logged(const TestPeer& at, const std::string& words) {
    return std::ranges::count_if(
        at.notes, [&](const std::string& note) { return note.find(words) != std::string::npos; });
  }
  void check_each_job_runs_at_new_home() {
    REQUIRE(until([&] { return is_home(other); }));
    CHECK(unfinished(owner) == 0);
    CHECK(unfinished(other) == 3);
    CHECK(run(worker(), 3) == ids);
  }
};

TEST_CASE_METHOD(BatchInFlight, "An unreadable stored batch stops a move until it is dropped") {
  const Flaw flaw = GENERATE(Flaw::kBadJob, Flaw::kBadEvents, Flaw::kBadChecksum, Flaw::kMissing);
  if (GENERATE(false, true)) {  // The batch arrives, but the sender does not learn of that.
    loses = [&](BytesView message) {
      return kind_of(message) == outbox::Ack::kKind && unfinished(other) > 0;
    };
    REQUIRE(until([&] { return unfinished(other) == 3; }));
  }
  const auto arrived = unfinished(other);
  spoil_stored_batch(flaw);
  const auto spoiled = stored_batch();
  REQUIRE(restart(owner));
  loses = {};
  advance(Millis{10'000});

  CHECK(logged(owner, kUnreadable) == 1);
  const call::MoveQueue again{{}, "default", other.id()};
  const call::HandOver leave{call::HandOver::Step::kGo};
  const call::HandOver retire{call::HandOver::Step::kGo, "", true};
  for (const auto& refused :
       {headway(owner, again), headway(owner, leave), headway(owner, retire)}) {
    REQUIRE(!refused);
    CHECK(refused.error().code == Code::kStore);
    CHECK_THAT(refused.error().message, Catch::Contains("headrace outbox drop /jobs"));
  }
  headway(owner, call::HandOver{call::HandOver::Step::kStay}).value();
  CHECK(stored_batch() == spoiled);
  CHECK(unfinished(owner) == 3);
  CHECK(unfinished(other) == arrived);
  CHECK(!is_home(other));

  drop_unreadable_batches();
  check_each_job_runs_at_new_home();
  CHECK(logged(owner, "may run twice") == 1);
}

TEST_CASE_METHOD(BatchInFlight, "Damage that is found after the start stops a move too") {
  REQUIRE(restart(owner));
  spoil_stored_batch(Flaw::kBadChecksum);
  const auto spoiled = stored_batch();
  loses = {};
  advance(Millis{10'000});
  CHECK(logged(owner, kUnreadable) == 1);
  CHECK(stored_batch() == spoiled);
  CHECK(unfinished(other) == 0);

  drop_unreadable_batches();
  check_each_job_runs_at_new_home();
}

TEST_CASE_METHOD(BatchInFlight, "An operator cannot drop a readable batch") {
  drop_unreadable_batches();
  advance(Millis{3000});
  CHECK(stored_batch());
  loses = {};
  check_each_job_runs_at_new_home();
  CHECK(logged(owner, "may run twice") == 0);
}

TEST_CASE_METHOD(BatchInFlight, "A receiver refuses and reports a batch that it cannot read") {
  alters = [](Bytes& message) {
    wire::Reader in(message);
    in.array(UINT32_MAX);
    outbox::Rows rows;
    if (static_cast<wire::Kind>(in.u64()) != outbox::Rows::kKind ||
        !outbox::read_message(in, rows) || rows.rows.empty())
      return;
    const Bytes row = Bytes(wire::Reader(rows.rows).bin(SIZE_MAX)) + "?";
    rows.rows.clear();
    wire::Writer(rows.rows).bin(row);
    message = outbox::to_message(std::move(rows));
  };
  loses = {};
  CHECK(until([&] {
    const auto stalled = headway(owner, call::MoveQueue{{}, "default", other.id()}).value();
    return stalled.awaited.ends_with("refuses the jobs: it cannot read them");
  }));
  advance(Millis{10'000});
  CHECK(logged(other, "cannot be read, and is refused") == 1);
  CHECK(unfinished(owner) == 3);
  CHECK(unfinished(other) == 0);

  alters = {};
  check_each_job_runs_at_new_home();
}

}  // namespace
}  // namespace headrace
