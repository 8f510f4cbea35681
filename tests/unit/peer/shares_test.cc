// A limited credential takes only its share of each of a node's tables.
#include "headrace/limits/shares.h"

#include "core/outbox/retained_rows.h"
#include "core/router/add_parts.h"
#include "headrace/limits/events.h"
#include "headrace/limits/node.h"
#include "tests/unit/peer/test_client.h"

namespace headrace::shares_test {
namespace {

using Catch::Contains;

IdentityPtr tenant(const std::string& name) {
  return identity_of({.name = name, .role = trust::Role::kClient, .topics = {"sensor"}});
}

Caller client(const IdentityPtr& who, std::uint64_t number) {
  return {.kind = Caller::Kind::kClient,
          .call = number,
          .client = (who ? who->name : "") + std::to_string(number / 1000),
          .identity = who};
}

Caller forwarded(const IdentityPtr& who, std::uint64_t number) {
  return {.kind = Caller::Kind::kNode, .call = number, .identity = who};
}

// Opens calls until one is refused, and returns their number.
std::size_t fill(PendingCalls& calls, const IdentityPtr& who, const call::Any& call,
                 Caller (*caller)(const IdentityPtr&, std::uint64_t) = client) {
  std::size_t count = 0;
  for (; calls.has_room(caller(who, calls.size()), call); ++count)
    calls.classify(calls.open(caller(who, calls.size()), kNever), call);
  return count;
}

call::Subscribe subscription(std::uint64_t number, std::string where = {}) {
  return {number, {.topic = "sensor", .where = std::move(where)}};
}

// Sends the first piece of a payload of `total` bytes. Returns whether the node keeps the piece.
bool begin_payload(LargePayloads& payloads, const Bytes& source, std::string_view holder,
                   std::size_t total, MonoTime now = MonoTime{Millis{1}}) {
  Bytes message;
  encode(message, wire::BlobPiece{1, 0, total, "x"});
  wire::Reader in(message);
  in.array(64);
  in.u64();
  payloads.add_piece(now, source, in, holder);
  return payloads.is_arriving(source, MonoTime{});
}

}  // namespace

TEST_CASE("Limited credentials leave calls for each other and for the role node") {
  PendingCalls calls;
  const call::Any get = call::GetJob{};
  CHECK(fill(calls, tenant("hall"), get) == limits::kCredentialCalls);
  CHECK_THAT(calls.has_room(client(tenant("hall"), 0), get).error().message,
             Contains("'hall'") && Contains("32768 calls"));
  CHECK(fill(calls, tenant("shop"), get) == limits::kPendingCalls / 4);
  CHECK(fill(calls, nullptr, get) == limits::kPendingCalls / 4);
  calls.invariants();

  CHECK(calls.has_room(client(tenant("hall"), 0), call::Hello{}));
  CHECK_FALSE(calls.has_room(client(tenant("hall"), 0), call::ListMembers{}));
  CHECK(calls.has_room(client(nullptr, 0), call::ListMembers{}));
  CHECK(fill(calls, nullptr, call::Revoke{}) == limits::kReservedCalls);

  calls.close_all();
  CHECK(calls.has_room(client(tenant("hall"), 0), get));
}

TEST_CASE("Calls that a node forwards for a limited client leave room for the node's own") {
  PendingCalls calls;
  const call::Any wait = call::WaitJob{};
  CHECK(fill(calls, tenant("hall"), wait, forwarded) == limits::kCredentialCalls);
  CHECK(fill(calls, nullptr, wait, forwarded) == limits::kClientCalls);
  REQUIRE(calls.close(1));
  CHECK(calls.has_room(forwarded(tenant("hall"), 0), wait));
  CHECK_FALSE(calls.has_room(forwarded(nullptr, 0), wait));
  CHECK(calls.has_room(forwarded(nullptr, 0), call::GetJob{}));
  calls.invariants();
}

TEST_CASE("Waits for jobs take no room from adds") {
  PendingCalls calls;
  const call::Any wait = call::WaitJob{};
  CHECK(fill(calls, tenant("hall"), wait) == limits::kCredentialCalls);
  fill(calls, nullptr, wait);
  CHECK(calls.size() == limits::kPendingCalls);
  for (const auto& who : {tenant("hall"), IdentityPtr{}}) {
    CHECK(calls.has_room(client(who, 0), call::AddJobs{}));
    CHECK(calls.has_room(forwarded(who, 0), call::AddJobs{}));
  }
  REQUIRE(calls.close(1));
  CHECK(calls.has_room(client(tenant("hall"), 0), wait));
}

TEST_CASE("A limited credential has a share of the open requests") {
  PendingCalls calls;
  const call::Any request = call::Publish{.answers = call::Publish::Answers::kAll};
  CHECK(fill(calls, tenant("hall"), request) == limits::kCredentialRequests);
  CHECK(calls.has_room(client(tenant("hall"), 0), call::Publish{}));
  CHECK(calls.has_room(client(tenant("shop"), 0), request));
  REQUIRE(calls.close(1));
  CHECK(calls.has_room(client(tenant("hall"), 0), request));
}

TEST_CASE("A limited credential has a share of the subscribing clients") {
  PeerWorld w;
  auto& node = w.add(1, true);
  w.settle();
  for (std::size_t i = 0; i < limits::kCredentialClients; ++i)
    REQUIRE(TestClient(w, node, tenant("hall")).ask(subscription(1)));
  CHECK(TestClient(w, node, tenant("hall")).refusal(subscription(1)).code == Code::kFull);
  CHECK(TestClient(w, node, tenant("shop")).ask(subscription(1)));
  w.advance(std::chrono::seconds{11});  // The clients are silent.
  CHECK(TestClient(w, node, tenant("hall")).ask(subscription(1)));
}

TEST_CASE("A limited credential has a share of the subscriptions and of their bytes") {
  Turn turn;
  LargePayloads payloads;
  ClientSubscriptions subscriptions(turn, payloads);
  const auto subscribe = [&](const char* holder, std::uint64_t number, const std::string& where) {
    auto call = subscription(1'000 + number % 1'000, where);
    return subscriptions.subscribe(holder + std::to_string(number / 1'000), holder, call);
  };
  const std::string where = GENERATE(std::string(), "a = '" + std::string(8'000, 'a') + "'");
  std::size_t count = 0;
  while (subscribe("hall", count, where)) ++count;
  const auto bytes = call::to_bytes(subscription(1'000, where)).size();
  CHECK(count ==
        std::min(limits::kCredentialSubscriptions, limits::kCredentialSubscriptionBytes / bytes));
  CHECK(subscribe("shop", 0, where));
  subscriptions.unsubscribe("hall0", {1'000});
  CHECK(subscribe("hall", count, where));
  subscriptions.invariants();
}

TEST_CASE("A limited credential has a share of the payloads that arrive in pieces") {
  LargePayloads payloads;
  const bool large = GENERATE(false, true);
  const std::size_t total = large ? limits::kEventPayloadBytes : 2;
  const std::size_t fit =
      large ? limits::kCredentialBlobBytes / total : limits::kCredentialBlobSenders;
  for (std::size_t i = 0; i < fit; ++i)
    REQUIRE(begin_payload(payloads, std::to_string(i), "hall", total));
  CHECK_FALSE(begin_payload(payloads, "next", "hall", 2));
  CHECK(begin_payload(payloads, "shop", "shop", total));
  CHECK(begin_payload(payloads, "node", "", total));
  CHECK(begin_payload(payloads, "next", "hall", total, MonoTime{std::chrono::seconds{61}}));
}

TEST_CASE("A limited credential has a share of the buffer for parts of adds") {
  AddParts parts;
  const auto send = [&](const char* name, std::uint64_t first) {
    call::AddPart part{false, first, 100};
    part.jobs.emplace_back().payload.resize(limits::kJobPayloadBytes - 1000);
    return parts.take({}, client(tenant(name), 1), part);
  };
  constexpr auto kFit = limits::kCredentialPartsBytes / limits::kJobPayloadBytes;
  for (std::size_t i = 0; i < kFit; ++i) REQUIRE(send("hall", i).value() == i + 1);
  CHECK(send("shop", 0).value() == 1);
  CHECK(send("hall", kFit).error().code == Code::kFull);
  CHECK(send("hall", 0).value() == 1);
}

TEST_CASE("A limited credential has a share of the bytes of durable retained events") {
  outbox::RetainedRows rows;
  const Bytes payload(limits::kCredentialRetainedBytes / 16 - 100, 'p');
  const auto retain = [&](const std::string& topic, std::string_view holder) {
    const EventRow event{.topic = topic, .payload = payload};
    WriteBatch batch;
    return rows.check({{topic, event}}, holder).map([&] { rows.put(batch, event, holder); });
  };
  for (int i = 0; i < 16; ++i) REQUIRE(retain("sensor.s" + std::to_string(i), "hall"));
  CHECK(retain("sensor.more", "hall").error().code == Code::kFull);
  CHECK(retain("sensor.s0", "hall"));
  CHECK(retain("sensor.s0", "shop"));  // The topic now counts for the other credential.
  CHECK(retain("sensor.more", "hall"));
  rows.invariants();
}

}  // namespace headrace::shares_test
