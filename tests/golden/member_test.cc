// The bytes of frames, membership and beacons.
#include "core/context/node_advert.h"
#include "core/event/registration/registration_advert.h"
#include "core/schedule/declared.h"
#include "core/wire/beacon.h"
#include "core/wire/call.h"
#include "core/wire/frame.h"
#include "core/wire/leaf.h"
#include "core/wire/member.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {

namespace {

Update alive() {
  Update update;
  update.id = kOne;
  update.numbers = {1000, 0};
  update.advert_version = 5;
  update.about = std::make_shared<Description>(
      Description{"one", "c:1", "d:2", {{"k", "v"}}, true, false});
  return update;
}

Update about_two(UpdateKind kind, std::uint64_t refutation = 0) {
  Update update;
  update.kind = kind;
  update.id = kTwo;
  update.numbers = {2000, refutation};
  if (kind == UpdateKind::kSuspect || kind == UpdateKind::kDead) update.by = kOne;
  if (kind == UpdateKind::kAdvert) update.advert_version = 6;
  return update;
}

void check_member(const std::string& name, const MemberMessage& message) {
  INFO(name);
  CHECK(to_hex(encode_member(message)) == to_hex(golden(name)));
  const auto decoded = decode_member(golden(name));
  REQUIRE(decoded);
  CHECK(*decoded == message);
}

}  // namespace

TEST_CASE("The messages of leaves have the bytes of the specification") {
  const WallTime clock{Micros{1'790'000'000'123'456}};
  const std::pair<const char*, LeafMessage> vectors[] = {
      {"leaf_ping", LeafPing{7, 8, 9, 250, clock}},
      {"leaf_ack", LeafAck{7, 8, 5, true, 1000, clock, "no"}},
      {"leaf_hello", LeafHello{7, Bytes(32, 'k'), alive(), "a"}},
      {"leaf_view", LeafView{9, {{alive(), UpdateKind::kDead, "a"}}, 6}},
      {"leaf_view_retired", LeafView{9, {}, 6, {alive().id}}},
      {"leave", Leave{{1000, 2}}}};
  for (const auto& [name, message] : vectors) {
    INFO(name);
    const Bytes bytes(golden(name));
    CHECK(to_hex(encode_leaf(message)) == to_hex(bytes));
    CHECK((decode_leaf(bytes) == message));
    for (std::size_t size = 0; size < bytes.size(); ++size) CHECK_FALSE(decode_leaf(bytes.substr(0, size)).has_value());
  }
}

TEST_CASE("A frame's head and what follows have the bytes of the specification") {
  FrameBuilder builder({7, cluster_hash("default"), kOne, 1000, kTwo, 2000});
  const auto hello = test::encoded(5, call::Hello{});
  builder.append(hello);
  Bytes expected = golden("frame"), release;
  Writer(release).text(Release::own().name);
  expected.replace(expected.size() - hello.size() - 6, 6, release);
  CHECK(to_hex(builder.take()) == to_hex(expected));
  FrameReader reader(golden("frame"));
  CHECK(reader.head() == FrameHead{7, 0xebada5168620c5fe, kOne, 1000, kTwo, 2000});
  CHECK(reader.release() == Release{7, "0.7.0"});
  CHECK(reader.next() == hello);
  CHECK_FALSE(reader.next());
  CHECK(reader.ok());
}

TEST_CASE("Messages of membership have the bytes of the specification") {
  check_member("hello", Hello{7, alive(), {}});
  auto anywhere = alive();
  auto about = *anywhere.about;
  about.hosts = {"10.0.0.1", "fe80::1%eth0"};
  about.loopback = 9;
  anywhere.about = std::make_shared<const Description>(about);
  check_member("hello_from_anywhere", Hello{7, anywhere, {}});
  check_member("hello_ack", HelloAck{7, alive(), about_two(UpdateKind::kDead, 1)});
  check_member("reject", Reject{7, RejectReason::kFull, "full"});
  auto restored = alive();
  about = *restored.about;
  about.generation = 8;
  restored.about = std::make_shared<const Description>(about);
  check_member("hello_with_generation", Hello{7, restored, {}});
  check_member("reject_superseded", Reject{0, RejectReason::kSuperseded, "old", kTwo, 8});
  check_member("ping", Ping{256, "c:1", {about_two(UpdateKind::kSuspect)}});
  check_member("ack", Ack{256, {about_two(UpdateKind::kLeft)}});
  check_member("ack_with_clock", Ack{256, {}, kTime});
  check_member("ping_request", PingRequest{7, kTwo, "c:2", 500});
  check_member("nack", Nack{7});
  check_member("gossip", Gossip{{about_two(UpdateKind::kAdvert)}});
  check_member("sync_digest", SyncDigest{7, 0x0123456789abcdef});
  check_member("sync_need", SyncNeed{7, 0, 1, {{kTwo, UpdateKind::kAlive, {2000, 0}, 5}}});
  check_member("sync_state", SyncState{7, true, false, {}, {kTwo}});
  check_member("leave", Leave{{1000, 2}});
  check_member("advert_get", AdvertGet{kTwo, 2000, 4, 0, "c:1"});
  check_member("advert", AdvertChunk{kTwo, 2000, 5, 0, 1, Bytes("\x01\x02\x03", 3)});
  const Bytes steps("\x93\x01\x00\xc4\x01x", 6);
  check_member("advert_edits", AdvertEdits{kTwo, 2000, 6, 0x0123456789abcdef, {{5, steps}}});
}

TEST_CASE("An advert has one entry for each pattern of a consumer") {
  Receipts receipts([](const NodeId&) { return false; });
  job::JobIntake intake(1000, receipts);
  const job::TopicSet topics({*TopicPattern::parse("b"), *TopicPattern::parse("a.*")});
  intake.add_consumer({topics, 2, {}});
  const auto& bytes = golden("advert_topic_list_body");
  CHECK(to_hex(encode_advert({intake.adverts(), {}})) == to_hex(bytes));
  CHECK(decode_advert(bytes).value().consumers.size() == 2);
}

TEST_CASE("An advert marks a consumer that can kill its runs") {
  Receipts receipts([](const NodeId&) { return false; });
  job::JobIntake intake(1000, receipts);
  intake.add_consumer({.topics = *TopicPattern::parse("work"), .parallel = 2, .marks = {}, .kills_work = true});
  const auto& bytes = golden("advert_can_kill_body");
  CHECK(to_hex(encode_advert({intake.adverts(), {}})) == to_hex(bytes));
  CHECK(decode_advert(bytes).value().consumers.at(0).can_kill);
}

TEST_CASE("An advert has the bytes of the specification") {
  Bytes registrations;
  Writer out(registrations);
  const RegistrationAdvert interests{3, {{"a.b"}, {"a.b", true}}};
  encode(out, interests);
  CHECK(to_hex(encode_advert({{{1, "work", 2}}, registrations})) == to_hex(golden("advert_body")));
  const auto advert = decode_advert(golden("advert_body"));
  REQUIRE(advert);
  CHECK(advert->consumers.at(0).topics == "work");
  CHECK(advert->consumers.at(0).parallel == 2);
  Reader in(advert->registrations);
  RegistrationAdvert read;
  decode(in, read);
  CHECK(in.ok());
  CHECK(read == interests);

  const RegistrationAdvert latest{3, {{"a.b", false, true, "", "", 7}}};
  Bytes bytes;
  Writer writer(bytes);
  encode(writer, latest);
  CHECK(to_hex(bytes) == to_hex(golden("registrations_latest")));
  Reader again(bytes);
  decode(again, read = {});
  CHECK((again.ok() && read == latest));
}

TEST_CASE("An advert with every field has the bytes of the specification") {
  const auto own = std::make_shared<schedule::Declared::Own>();
  own->declared[9] = 0;
  own->declarations[9].hashes = {3, 4};
  const schedule::Declared declared(kOne, own);
  const auto names = declared.advert(), hashes = declared.advert_hashes();
  const NodeAdvert advert{{{.number = 1, .topics = "a", .parallel = 2, .is_remote = true, .label = "l"}},
                          "r", 2, true, false, {kTwo}, names, hashes, "\xa1\x62\x07", "a",
                          trust::Mode::kSecureMigrating, "1.2.3",
                          {false, kOne, true, kTwo, "s", {"h"}, {{kOne, "h"}}, true},
                          trust::key_from(Bytes(32, 'k'))};
  const Bytes& bytes = golden("full_advert_body");
  CHECK(to_hex(encode_advert(advert)) == to_hex(bytes));
  const auto read = decode_advert(bytes).value();
  CHECK(to_hex(encode_advert(read)) == to_hex(bytes));
  schedule::Declared elsewhere(kTwo, {});
  elsewhere.set(kOne, read.declared, read.declared_hashes);
  CHECK(elsewhere.by_whom(9) == kOne);
}

TEST_CASE("The beacon has the bytes of the specification") {
  const BeaconPacket packet{cluster_hash("default"), kOne, Bytes(32, '\x55'), "10.0.0.1", 7420};
  Bytes bytes;
  encode(bytes, packet);
  CHECK(to_hex(bytes) == to_hex(golden("beacon")));
  const auto read = decode_beacon(golden("beacon"));
  REQUIRE(read);
  CHECK((read->cluster == packet.cluster && read->node == kOne && read->key == packet.key));
  CHECK((read->host == "10.0.0.1" && read->port == 7420 && !read->user));

  auto of_user = packet;
  of_user.host = "127.0.0.1";
  of_user.user = 1000;
  of_user.standing = {.has_store = true, .is_service = true};
  bytes.clear();
  encode(bytes, of_user);
  CHECK(to_hex(bytes) == to_hex(golden("user_beacon")));
  CHECK(decode_beacon(bytes)->user == 1000u);
  CHECK(decode_beacon(bytes)->standing == of_user.standing);
}

}  // namespace headrace::wire
