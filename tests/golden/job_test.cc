// The bytes of windows and jobs.
#include "core/call/job/info_codec.h"
#include "core/wire/blob.h"
#include "core/wire/window.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {

namespace {

Bytes window_message(Kind kind, auto&& write) {
  Bytes bytes;
  Writer out(bytes);
  out.array(3).u64(number(kind));
  encode(out, WindowId{1, "default"});
  write(out);
  return bytes;
}

}  // namespace

bool operator==(const JobClaim& a, const JobClaim& b) {
  return a.job_number == b.job_number && a.token == b.token;
}

TEST_CASE("Messages of windows have the bytes of the specification") {
  const Announce announce{5, {2000, 2}, 16, 12, 3, 64, true};
  CHECK(to_hex(window_message(Kind::kAnnounce, [&](Writer& out) { encode(out, announce); })) ==
        to_hex(golden("announce")));
  WindowId id;
  Announce read;
  auto in = behind("announce");
  decode(in, id);
  decode(in, read);
  CHECK(in.ok());
  CHECK(id == WindowId{1, "default"});
  CHECK(read == announce);

  const Mark mark{{6, {2000, 2}, 16, 12, 3, 0, false}};
  CHECK(to_hex(window_message(Kind::kMark, [&](Writer& out) { encode(out, mark); })) ==
        to_hex(golden("mark")));
  Mark read_mark;
  in = behind("mark");
  decode(in, id);
  decode(in, read_mark);
  CHECK(read_mark == mark);
  CHECK(read_mark.last() == 9);

  const WindowOver over{2000, {{1, 3, 2}, {2, 1, 1}}};
  CHECK(to_hex(window_message(Kind::kWindowOver, [&](Writer& out) { encode(out, over); })) ==
        to_hex(golden("window_over")));
  WindowOver read_over;
  in = behind("window_over");
  decode(in, id);
  decode(in, read_over);
  CHECK(in.ok());
  CHECK(read_over == over);

  WindowState full{{2000, 2}, 1000, 16, 9, 3, 5, true, false, true, {{1, 5, 1}, {2, 8, 2}}};
  WindowState brief{{2000, 2}, 1000, 16, 9, 3, 0, false, true, false, {}};
  for (const auto& [name, state] :
       {std::pair("window_state", full), std::pair("window_state_short", brief)}) {
    CHECK(to_hex(window_message(Kind::kWindowState, [&](Writer& out) { encode(out, state); })) ==
          to_hex(golden(name)));
    WindowState read_state;
    in = behind(name);
    decode(in, id);
    decode(in, read_state);
    CHECK(in.ok());
    CHECK(read_state == state);
  }
}

TEST_CASE("A piece of a payload has the bytes of the specification") {
  auto in = check_bytes("blob", Kind::kBlob, BlobPiece{3, 2, 5, "cde"});
  BlobPiece piece;
  REQUIRE(decode(in, piece));
  CHECK(piece.blob == 3);
  CHECK(piece.offset == 2);
  CHECK(piece.total == 5);
  CHECK(piece.bytes == "cde");
}

TEST_CASE("A dispatch has the bytes of the specification") {
  JobItem item;
  item.window = {1, "default"};
  item.head.announce = {5, {2000, 2}, 16, 12, 3, 64, false};
  item.token = kToken;
  item.job_number = 300;
  item.id = kJob;
  item.topic = "a.b";
  item.attempt = 2;
  item.deliveries = 3;
  item.params = kParams;
  item.payload.inlined = "hi";
  item.added = WallTime{Micros{5}};
  item.priority = 9;
  item.last_attempt = true;
  auto in = check_bytes("job_item", Kind::kJobItem, item);
  JobItem read;
  REQUIRE(decode(in, read));
  CHECK(read.window == item.window);
  CHECK(read.head == item.head);
  CHECK(read.head.id() == ItemId{{2000, 2}, 9});
  CHECK(read.token == kToken);
  CHECK(read.job_number == 300);
  CHECK(read.id == kJob);
  CHECK(read.topic == "a.b");
  CHECK(read.attempt == 2);
  CHECK(read.deliveries == 3);
  CHECK(read.params == kParams);
  CHECK(read.payload.inlined == "hi");
  CHECK(read.payload.blob == 0);
  CHECK(read.added == item.added);
  CHECK(read.priority == 9);
  CHECK(read.last_attempt);
}

TEST_CASE("Completions and their answers have the bytes of the specification") {
  const Bytes result("\x2a", 1);
  auto in = check_bytes("job_done", Kind::kJobDone, JobDone{kToken, 300, 0, result, {}, {}});
  JobDone done;
  REQUIRE(decode(in, done));
  CHECK(done.token == kToken);
  CHECK(done.job_number == 300);
  CHECK(done.end == 0);
  CHECK(done.result == result);
  CHECK_FALSE(done.retry_after);
  in = check_bytes("job_done_failed", Kind::kJobDone,
                   JobDone{kToken, 300, 1, {}, "nope", Millis{5000}});
  REQUIRE(decode(in, done));
  CHECK(done.end == 1);
  CHECK(done.error == "nope");
  CHECK(done.retry_after == Millis{5000});
  CHECK(done.traceback.empty());
  in = check_bytes("job_done_traceback", Kind::kJobDone,
                   JobDone{kToken, 300, 2, {}, "nope", {}, "at"});
  REQUIRE(decode(in, done));
  CHECK(done.traceback == "at");
  CHECK(done.blob == 0);
  in = check_bytes("job_done_large", Kind::kJobDone, JobDone{kToken, 300, 0, {}, {}, {}, {}, 7});
  REQUIRE(decode(in, done));
  CHECK(done.blob == 7);
  in = check_bytes("job_done_handed_back", Kind::kJobDone, JobDone{kToken, 300, 4, {}, {}, Millis{5000}});
  REQUIRE(decode(in, done));
  CHECK(done.end == 4);
  in = check_bytes("job_done_cannot_run", Kind::kJobDone,
                   JobDone{kToken, 300, 3, {}, "nope", {}, {}, 0, Micros{5}, {}, 0, true, false});
  REQUIRE(decode(in, done));
  CHECK(done.cannot_run);
  CHECK_FALSE(done.may_pause);
  in = check_bytes("job_done_long_delay", Kind::kJobDone,
                   JobDone{kToken, 300, 1, {}, {}, Millis{1LL << 32}, {}, 0, Micros{5}});
  REQUIRE(decode(in, done));
  CHECK(done.retry_after == Millis{1LL << 32});
  in = check_bytes("job_done_ack", Kind::kJobDoneAck, JobDoneAck{kToken.life, {9, 10}, {11}});
  JobDoneAck ack;
  REQUIRE(decode(in, ack));
  CHECK(ack.life == kToken.life);
  CHECK(ack.accepted == std::vector<std::uint64_t>{9, 10});
  CHECK(ack.refused == std::vector<std::uint64_t>{11});
}

TEST_CASE("Hand-backs and claims have the bytes of the specification") {
  auto in = check_bytes("job_hand_back", Kind::kJobHandBack, JobHandBack{{{300, kToken}}, true});
  JobHandBack back;
  REQUIRE(decode(in, back));
  CHECK(back.jobs == std::vector<JobClaim>{{300, kToken}});
  CHECK(back.started);
  in = check_bytes("job_claims", Kind::kJobClaims,
                   JobClaims{{{300, kToken}, {301, {kToken.life, 10}}}, 0, 4096});
  JobClaims claims;
  REQUIRE(decode(in, claims));
  CHECK(claims.jobs == std::vector<JobClaim>{{300, kToken}, {301, {kToken.life, 10}}});
  CHECK((claims.first == 0 && claims.last == 4096));
  in = check_bytes("job_claims_ack", Kind::kJobClaimsAck, JobClaimsAck{});
  JobClaimsAck ack;
  REQUIRE(decode(in, ack));
  CHECK(ack.refused.empty());
}

TEST_CASE("What a reply says of jobs has the bytes of the specification") {
  JobInfo info;
  info.id = kJob;
  info.topic = "a.b";
  info.queue = "default";
  info.state = JobState::kSucceeded;
  info.level = Level::kOs;
  info.attempt = 2;
  info.deliveries = 3;
  info.owner = kOne;
  info.consumer = kTwo;
  info.added = kTime;
  info.started = kTime + Micros{1};
  info.finished = kTime + Micros{2};
  info.result = Value(std::int64_t{42});
  info.error = "nope";
  info.errors = {"nope"};
  info.number = 300;
  CHECK(to_hex(call::encode_infos({info})) == to_hex(golden("jobs_body")));
  const auto read = test::infos_in(golden("jobs_body"));
  REQUIRE(read);
  REQUIRE(read->size() == 1);
  CHECK(read->front().state == JobState::kSucceeded);
  CHECK(read->front().consumer == kTwo);
  CHECK(read->front().finished == info.finished);
  CHECK(read->front().result == info.result);
  CHECK(read->front().errors == info.errors);
  CHECK(read->front().number == 300);
}

}  // namespace headrace::wire
