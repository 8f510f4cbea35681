// The bytes of replica sets: their messages, entries, local rows and calls.
#include "core/call/calls.h"
#include "core/replica/entry.h"
#include "core/replica/local_rows.h"
#include "core/replica/messages.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {
namespace {

const auto kReplicaA = id_of<replica::ReplicaId>(0x33, 0x33);
const auto kReplicaB = id_of<replica::ReplicaId>(0x44, 0x44);

void check_replica_message(const std::string& name, replica::Body body) {
  INFO(name);
  const replica::Head head{kOne, 1, 2, kReplicaA, kReplicaB};
  const Bytes encoded = replica::encode({head, std::move(body)});
  CHECK(to_hex(encoded) == to_hex(golden(name)));
  auto in = behind(name);
  CHECK(to_hex(replica::encode(replica::decode(in).value())) == to_hex(golden(name)));
}

template <typename Value>
void check_replica_body(const std::string& name, Value value) {
  INFO(name);
  const Bytes encoded = call::to_bytes(std::move(value));
  CHECK(to_hex(encoded) == to_hex(golden(name)));
  Value read;
  REQUIRE(call::from_bytes(golden(name), read));
  const Bytes again = call::to_bytes(std::move(read));
  CHECK(to_hex(again) == to_hex(golden(name)));
}

template <typename Call>
void check_replica_call(const std::string& name, const Call& call) {
  CHECK(to_hex(test::encoded(5, call)) == to_hex(golden(name)));
  auto in = behind(name);
  CHECK(in.u64() == 5);
  const auto read = std::get<Call>(call::decode(in, Call::kKind, {}).value());
  CHECK(to_hex(test::encoded(5, read)) == to_hex(golden(name)));
}

}  // namespace

TEST_CASE("The messages and entries of replicas have the bytes of the specification") {
  using namespace replica;
  WriteBatch rows;
  rows.put("k", "v");
  rows.erase("e");
  const Config config{kOne,  "s", 1, Phase::kDissolving, kTwo, {{kTwo, "h", kReplicaA, true}},
                      {kOne}};
  check_replica_message("replica_append", Append{8, 6, 2, 5, 0, false, {Entry(2, rows).sealed()}});
  check_replica_message("replica_append_reply", AppendReply{8, false, 6, 5, 3});
  check_replica_message("replica_vote_request", VoteRequest{VoteRequest::Why::kTransfer, 6, 1});
  check_replica_message("replica_vote_reply", VoteReply{false, 2, true, kTwo});
  check_replica_message("replica_take_over", TakeOver{});
  check_replica_message("replica_dismissal", RemovalNotice{RemovalNotice::Why::kSuperseded});
  check_replica_message("replica_copy_piece", CopyPiece{7, 4, Entry(2, config).sealed(), false, 5});
  check_replica_message("replica_copy_progress", CopyProgress{7, 4, 3});
  check_replica_body("replica_ballot_body", BallotRow{kReplicaA, kOne, "p", 2, kReplicaB});
  check_replica_body("replica_base_body", BaseRow{4, 2});
}

TEST_CASE("What replicas measure has the bytes of the specification") {
  using namespace replica;
  const Position position{5, 1, 7, 2, 8};
  const ClockReading clock{10, true};
  check_replica_message("replica_heartbeat", Heartbeat{"s", Nanos{9}, 6, 2, 5, 4, position});
  check_replica_message("replica_heartbeat_reply",
                        HeartbeatReply{kReplicaA,
                                       Nanos{9},
                                       false,
                                       true,
                                       5,
                                       {7, 4, 3},
                                       "",
                                       Condition{position, false, clock, 11, {kTwo}}});
  check_replica_message("replica_probe", Probe{Probe::Way::kToNodeData, Nanos{9}, "p"});
  check_replica_message("replica_probe_reply", ProbeReply{Nanos{9}, clock});
  check_replica_body("replica_config_with_terms_body",
                     Config{.set = kOne, .name = "s", .generation = 1, .terms = {{2, 6, 8}}});
}

TEST_CASE("The calls of replica sets have the bytes of the specification") {
  using call::ChangeReplicas;
  using call::ReplicaView;
  check_replica_call("call_view_replica", call::ViewReplica{kOne});
  check_replica_call("call_change_replicas",
                     ChangeReplicas{kOne, ChangeReplicas::How::kPromote, "s", {{kTwo, "h"}}, 1});
  check_replica_body(
      "replica_view_body",
      ReplicaView{ReplicaView::State::kBackup,
                  "x",
                  kOne,
                  "s",
                  3,
                  call::SetPhase::kActive,
                  4,
                  6,
                  kTwo,
                  false,
                  true,
                  {{kTwo, "h", true, false, true, false, 7, 8, "t", 9, 10, {kOne}, false, true}},
                  5,
                  "p"});
}

}  // namespace headrace::wire
