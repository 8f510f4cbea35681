// The bytes of streams, and of the calls about durable events.
#include "core/call/event_row.h"
#include "core/outbox/messages.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {

TEST_CASE("Streams have the bytes of the specification") {
  const auto same = []<typename Message>(const char* name, const Message& message) {
    CHECK(to_hex(outbox::to_message(message)) == to_hex(golden(name)));
    auto in = behind(name);
    Message read;
    REQUIRE(outbox::read_message(in, read));
    CHECK(outbox::to_message(read) == golden(name));
  };
  same("stream_open", outbox::Open{7, "b", 1, 4, {{8, {7, 2}, {7, 4}, 2, {{7, 3, 4}}}}});
  same("stream_ack",
       outbox::Ack{7, "b", 8, 1, 9, {7, 4}, 100, "", {{7, 4}}, {{7, 3, 4}}, {{true, "no", 2}}});
  Bytes rows;
  Writer(rows).bin(
      EventRow{kEvent, EventRow::kRetain, kOne, WallTime{Micros{5}}, 6, 1, "a", kParams, {}, "x"}
          .bytes());
  same("stream_rows", outbox::Rows{7, "b", 8, 2, 3, {7, 4}, 7, 0, rows});
  same("stream_open_lost_jobs",
       outbox::Open{7, "/jobs", 1, 4, {{8, {7, 2}, {7, 4}, 2, {{7, 3, 4}}, 30, 12}}});
  same("stream_rows_jobs", outbox::Rows{7, "/jobs", 8, 2, 3, {7, 4}, 7, 0, "x", 30});
  same("stream_rows_moved", outbox::Rows{7, "b", 8, 2, 3, {7, 4}, 7, 2, "", 0, true});
  same("stream_ack_jobs", outbox::Ack{7, "/jobs", 8, 1, 9, {7, 4}, 100, "", {}, {}, {}, 30});
}

TEST_CASE("Calls about durable events have the bytes of the specification") {
  const auto same = [](const char* name, const auto& call) {
    CHECK(to_hex(test::encoded(5, call)) == to_hex(golden(name)));
  };
  same("call_transact", call::Transact{false, Level::kOs, "x"});
  same("call_transact_follows", call::Transact{.level = Level::kOs, .items = "x", .follows = 4});
  same("call_transact_announced",
       call::Transact{.level = Level::kOs, .items = "x", .announced = "y"});
  const Committed committed{{{kEvent, Level::kOs, 2}, {kEvent, Level::kOs, 0, true, true}}};
  CHECK(to_hex(call::to_body(committed)) == to_hex(golden("committed_body")));
  same("call_add_follows", call::AddJobs{.follows = 4});
  same("call_add_joined", call::AddJobs{.joined = true});
  same("call_add_label", call::AddJobs{.label = {7, 3, 2}});
  const call::AddLabel label{7, 3, 2, NodeId::from_halves(1, 2)};
  same("call_transact_label", call::Transact{.level = Level::kOs, .items = "x", .label = label});
  const Added refused{.ids = {JobId{}}, .refused = {{0, {Code::kFull, "x"}}}};
  CHECK(to_hex(call::to_bytes(refused)) == to_hex(golden("added_refused_body")));
  same("call_declare", call::Declare{"b"});
  same("call_view_outbox", call::ViewOutbox{"b", RowState::kDead, {}, 3, 9, kOne});
  same("call_change_outbox",
       call::ChangeOutbox{false, call::ChangeOutbox::How::kDiscard, "b", {}, kOne, 7});
  same("call_forward_outbox",
       call::ChangeOutbox{false, call::ChangeOutbox::How::kForward, "b", {}, kOne, 0, "c"});
  same("call_replay_outbox", call::ChangeOutbox{false, call::ChangeOutbox::How::kReplay, "b",
                                                kEvent, kOne, 0, "", WallTime{Micros{9}}});
}

}  // namespace headrace::wire
