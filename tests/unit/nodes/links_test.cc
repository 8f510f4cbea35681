#include "nodes/runtime/links.h"

#include <netdb.h>

#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "core/wire/codec.h"
#include "headrace/limits/node.h"
#include "nodes/threads/clock.h"
#include "tests/unit/metric.h"
#include "tests/unit/nodes/support.h"
#include "tests/unit/trust/trust_vectors.h"

using namespace headrace;
using headrace::runtime::Links;
using transport::Transport;
using wire::Lane;

namespace {

NodeId node(std::uint64_t number) { return NodeId::from_halves(number, number); }

// [kind, bytes]
Bytes message(std::size_t size, char fill = 'x') {
  Bytes out;
  wire::Writer(out).array(2).u64(250).bin(Bytes(size, fill));
  return out;
}

struct Received {
  wire::FrameHead head;
  std::vector<Bytes> messages;
  Lane lane;
};

struct End : transport::TransportEvents {
  explicit End(std::uint64_t number, const char* host = "127.0.0.1",
               const transport::Security& security = {})
      : transport(
            *Transport::open({.node = node(number), .listen = {host, 0}, .security = security})),
        links(transport, {.cluster = 9, .node = node(number), .incarnation = 100 + number}) {}

  void on_frame(Lane lane, const transport::RoutingId&, transport::Frame frame,
                const transport::Origin&) override {
    wire::FrameReader reader(frame.bytes());
    Received got{reader.head(), {}, lane};
    while (const auto next = reader.next()) got.messages.emplace_back(*next);
    received.push_back(std::move(got));
  }
  void on_room(transport::LinkId link, Lane lane) override { links.on_room(link, lane); }
  void on_note(Note&& note) override { notes.push_back(std::move(note)); }

  Reach reach(std::uint64_t number, Incarnation incarnation) const {
    return {node(number), incarnation, transport.control_endpoint().text(),
            transport.data_endpoint().text()};
  }
  void turn() {
    transport.poll(Millis{10}, *this);
    std::vector<Bytes> gone;
    links.follow_addresses(runtime::mono_now());
    links.flush(gone);
  }
  std::size_t messages() const {
    std::size_t count = 0;
    for (const auto& frame : received) count += frame.messages.size();
    return count;
  }

  Transport transport;
  Links links;
  std::vector<Received> received;
  std::vector<Note> notes;
};

End secure_end(unsigned char number) {
  const auto credential = test::kAuthority.issue(test::filled_key(number), "end").value();
  return End(number, "127.0.0.1",
             {trust::Mode::kSecure, std::make_shared<const trust::Credential>(credential)});
}

bool localhost_has_ipv6() {
  addrinfo wanted{};
  wanted.ai_family = AF_INET6;
  addrinfo* found = nullptr;
  if (::getaddrinfo("localhost", nullptr, &wanted, &found) != 0) return false;
  ::freeaddrinfo(found);
  return true;
}

template <typename Condition>
bool turn_until(End& a, End& b, Condition condition) {
  return test::eventually([&] {
    a.turn();
    b.turn();
    return condition();
  });
}

}  // namespace

TEST_CASE("messages of a turn travel in one frame that names both ends") {
  End a(1);
  End b(2);
  REQUIRE(a.links.reach(b.reach(2, 102)));
  a.links.append(node(2), Lane::kControl, message(5, 'a'));
  a.links.append(node(2), Lane::kControl, message(5, 'b'));
  REQUIRE(turn_until(a, b, [&] { return !b.received.empty(); }));
  const auto& got = b.received.front();
  CHECK(got.lane == Lane::kControl);
  CHECK(got.head == wire::FrameHead{wire::kProtocolVersion, 9, node(1), 101, node(2), 102});
  CHECK(got.messages == std::vector<Bytes>{message(5, 'a'), message(5, 'b')});
  CHECK(a.links.idle());
}

TEST_CASE("a frame closes at its size, and order is kept over many") {
  End a(1);
  End b(2);
  REQUIRE(a.links.reach(b.reach(2, 102)));
  std::vector<Bytes> sent;
  for (int i = 0; i < 100; ++i) {
    sent.push_back(message(10'000, static_cast<char>('0' + i % 10)));
    a.links.append(node(2), Lane::kData, sent.back());
  }
  REQUIRE(turn_until(a, b, [&] { return b.messages() == 100; }));
  std::vector<Bytes> got;
  for (const auto& frame : b.received) {
    CHECK(frame.messages.size() <= 7);
    got.insert(got.end(), frame.messages.begin(), frame.messages.end());
  }
  CHECK(got == sent);
}

TEST_CASE("another incarnation is another process: what waited for the old one does not reach it") {
  End a(1);
  End b(2);
  REQUIRE(a.links.reach(b.reach(2, 102)));
  a.links.append(node(2), Lane::kControl, message(1, 'o'));
  REQUIRE(a.links.reach(b.reach(2, 103)));
  a.links.append(node(2), Lane::kControl, message(1, 'n'));
  REQUIRE(turn_until(a, b, [&] { return !b.received.empty(); }));
  CHECK(b.received.front().head.receiver_incarnation == 103);
  CHECK(b.received.front().messages == std::vector<Bytes>{message(1, 'n')});
  CHECK(test::metric(a.links, "link_frames_dropped_total") == 1);
}

TEST_CASE("a message to an address names no receiver") {
  End a(1);
  End b(2);
  a.links.append_endpoint(b.transport.control_endpoint().text(), message(1), runtime::mono_now());
  REQUIRE(turn_until(a, b, [&] { return !b.received.empty(); }));
  CHECK(b.received.front().head.receiver.is_zero());
  CHECK(b.received.front().head.receiver_incarnation == 0);
}

TEST_CASE("a message to a name reaches whoever listens at its IPv4 or at its IPv6 address") {
  for (const char* host : {"127.0.0.1", "::1"}) {
    CAPTURE(host);
    if (host == std::string_view("::1") && !localhost_has_ipv6()) continue;
    End a(1);
    End b(2, host);
    const auto name = "tcp://localhost:" + std::to_string(b.transport.control_endpoint().port);
    a.links.append_endpoint(name, message(1), runtime::mono_now());
    CHECK(turn_until(a, b, [&] { return !b.received.empty(); }));
  }
}

TEST_CASE("a member that tells a name is dialled at the address of that name") {
  End a(1);
  End b(2);
  auto named = b.reach(2, 102);
  for (auto* told : {&named.control, &named.data})
    told->replace(told->find("127.0.0.1"), 9, "localhost");
  REQUIRE(a.links.reach(named));
  REQUIRE(turn_until(a, b, [&] { return a.links.endpoint_of(node(2)).has_value(); }));
  CHECK(*a.links.endpoint_of(node(2)) == b.transport.control_endpoint());
  for (const auto lane : {Lane::kControl, Lane::kData}) a.links.append(node(2), lane, message(1));
  CHECK(turn_until(a, b, [&] { return b.messages() == 2; }));
}

TEST_CASE("what is for nobody or too large for a frame is counted and dropped") {
  End a(1);
  End b(2);
  a.links.append(node(2), Lane::kData, message(1));
  CHECK(test::metric(a.links, "link_messages_dropped_total") == 1);
  REQUIRE(a.links.reach(b.reach(2, 102)));
  a.links.append(node(2), Lane::kData, message(wire::kMessageBytes));
  CHECK(test::metric(a.links, "link_messages_dropped_total") == 2);
  CHECK(a.links.idle());
  Bytes frame = "whole";
  CHECK(a.links.emit(node(3), frame));
  CHECK(test::metric(a.links, "link_frames_dropped_total") == 1);
}

TEST_CASE("what waits for one node is bounded: its oldest frames give way to the newest") {
  End a(1);
  End b(2);
  REQUIRE(a.links.reach(b.reach(2, 102)));
  const auto large = message(1 << 20);
  const auto many = limits::kLinkBytes / large.size() + 10;
  for (std::size_t i = 0; i < many; ++i) a.links.append(node(2), Lane::kData, large);
  CHECK(test::metric(a.links, "link_queue_bytes") <= limits::kLinkBytes);
  CHECK(test::metric(a.links, "link_queue_bytes") > limits::kLinkBytes - 3 * large.size());
  CHECK(test::metric(a.links, "link_frames_dropped_total") > 0);
}

TEST_CASE("of many nodes the one for which most waits makes room") {
  End a(1);
  End b(2);
  const auto large = message(1 << 20);
  for (std::uint64_t number = 2; number <= 4; ++number) REQUIRE(a.links.reach(b.reach(number, 1)));
  const auto fill = [&](std::uint64_t number, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) a.links.append(node(number), Lane::kData, large);
  };
  fill(2, 60);
  fill(3, 50);
  CHECK(test::metric(a.links, "link_frames_dropped_total") == 0);
  fill(4, 20);
  CHECK(test::metric(a.links, "link_queue_bytes") <= limits::kLinksBytes);
  CHECK(test::metric(a.links, "link_frames_dropped_total") >= 2);
  CHECK(test::metric(a.links, "link_frames_dropped_total") <= 4);
  a.links.unreach(node(4));
  CHECK(test::metric(a.links, "link_queue_bytes") > 100 * large.size());  // all of 4's twenty had stayed
}

TEST_CASE("a link leaves an address at which nobody answers") {
  End a(1);
  End b(2, "127.0.0.3");
  auto told = b.reach(2, 102);
  for (auto* text : {&told.control, &told.data}) text->replace(text->find("127.0.0.3"), 9, "127.0.0.2");
  if (GENERATE(true, false)) {
    told.hosts = {"127.0.0.2", "127.0.0.4", "127.0.0.3"};
  } else {
    a.links.addresses().on_beacon(node(2), "127.0.0.3", runtime::mono_now());
  }
  REQUIRE(a.links.reach(told));
  CHECK(a.links.endpoint_of(node(2))->host == "127.0.0.2");
  a.links.append(node(2), Lane::kControl, message(10));
  REQUIRE(turn_until(a, b, [&] { return a.links.endpoint_of(node(2))->host == "127.0.0.3"; }));
  for (const auto lane : {Lane::kControl, Lane::kData}) a.links.append(node(2), lane, message(10));
  CHECK(turn_until(a, b, [&] { return b.messages() == 3; }));  // The first message has waited.
}

TEST_CASE("a link leaves an address at which another node answers, after missed pings") {
  End a(1);
  End b(2, "127.0.0.3");
  const transport::Endpoint taken{"127.0.0.2", b.transport.control_endpoint().port};
  const auto other = Transport::open({.node = node(3), .listen = taken});
  REQUIRE(other);
  auto told = b.reach(2, 102);
  told.control = taken.text();
  told.hosts = {"127.0.0.2", "127.0.0.3"};
  REQUIRE(a.links.reach(told));
  const bool is_proven = GENERATE(false, true);
  const auto now = runtime::mono_now();
  for (const bool is_answered : {is_proven, false, false}) a.links.addresses().on_ping(node(2), now, is_answered, now);
  REQUIRE(turn_until(a, b, [&] { return a.links.addresses().next() == kNever; }));
  CHECK(a.links.endpoint_of(node(2))->host == (is_proven ? "127.0.0.2" : "127.0.0.3"));
}

TEST_CASE("a link keeps its address if the member was silent at all addresses") {
  End a(1);
  const auto port = End(2, "127.0.0.2").transport.control_endpoint().port;
  Reach told{node(2), 102, transport::Endpoint{"127.0.0.2", port}.text(), ""};
  told.hosts = {"127.0.0.2", "127.0.0.3"};
  REQUIRE(a.links.reach(told));
  auto& addresses = a.links.addresses();
  const auto settle = [&] { REQUIRE(turn_until(a, a, [&] { return addresses.next() == kNever; })); };
  for (const bool is_answered : {true, false})
    addresses.on_ping(node(2), runtime::mono_now(), is_answered, runtime::mono_now());
  settle();
  const auto first = Transport::open({.node = node(2), .listen = {"127.0.0.2", port}});
  const auto second = Transport::open({.node = node(2), .listen = {"127.0.0.3", port}});
  REQUIRE((first && second));
  addresses.on_beacon(node(2), "127.0.0.3", runtime::mono_now());
  settle();
  CHECK(a.links.endpoint_of(node(2))->host == "127.0.0.2");
}

TEST_CASE("a message to a dead member goes to each of its addresses") {
  End a(1);
  End b(2, "127.0.0.3");
  auto told = b.reach(2, 102);
  told.control.replace(told.control.find("127.0.0.3"), 9, "127.0.0.2");
  told.hosts = {"127.0.0.2", "127.0.0.3"};
  REQUIRE(a.links.reach(told));
  a.links.unreach(node(2));
  a.links.append_endpoint(told.control, message(1), runtime::mono_now(), node(2));
  CHECK(turn_until(a, b, [&] { return b.messages() == 1; }));
}

// Nothing is sent, so no address is contacted.
TEST_CASE("the first choice is an address in a network of ours, or loopback where it is the same") {
  End a(1);
  auto told = a.reach(2, 102);
  told.control = "tcp://240.0.0.7:7420";
  told.hosts = {"240.0.0.7", "240.0.0.8", "127.0.0.3"};
  REQUIRE(a.links.reach(told));
  CHECK(a.links.endpoint_of(node(2))->host == "127.0.0.3");
  told.hosts = {"240.0.0.7", "240.0.0.8"};
  REQUIRE(a.links.reach(told));
  CHECK(a.links.endpoint_of(node(2))->host == "240.0.0.7");

  Links links(a.transport, {.cluster = 9, .node = node(1), .incarnation = 1, .loopback = 5});
  for (const std::uint64_t loopback : {5, 6}) {
    told.loopback = loopback;
    REQUIRE(links.reach(told));
    CHECK(links.endpoint_of(node(2))->host == (loopback == 5 ? "127.0.0.1" : "240.0.0.7"));
  }
}

TEST_CASE("a node's first and last messages survive the certificate exchange") {
  auto a = secure_end(1);
  auto b = secure_end(2);
  if (GENERATE(false, true)) {
    a.links.append_endpoint(b.transport.control_endpoint().text(), message(1), runtime::mono_now());
  } else {
    REQUIRE(a.links.reach(b.reach(2, 102)));
    a.links.append(node(2), GENERATE(Lane::kControl, Lane::kData), message(1));
  }
  std::vector<Bytes> gone;
  a.links.flush(gone);
  CHECK_FALSE(a.links.idle());
  REQUIRE(turn_until(a, a, [&] { return a.links.idle(); }));
  a.transport.close(test::kPatience);
  REQUIRE(turn_until(b, b, [&] { return !b.received.empty(); }));
  CHECK(b.received.front().messages == std::vector<Bytes>{message(1)});
  CHECK(test::metric(a.links, "link_frames_dropped_total") == 0);
}

TEST_CASE("a dial that waits for certificates keeps its newest eight frames") {
  auto a = secure_end(1);
  auto b = secure_end(2);
  std::vector<Bytes> gone;
  for (char fill = '0'; fill <= '9'; ++fill) {
    a.links.append_endpoint(b.transport.control_endpoint().text(), message(1, fill),
                            runtime::mono_now());
    a.links.flush(gone);
  }
  CHECK(test::metric(a.links, "link_frames_dropped_total") == 2);
  REQUIRE(turn_until(a, b, [&] { return b.messages() == 8; }));
  CHECK(b.received.front().messages == std::vector<Bytes>{message(1, '2')});
}

TEST_CASE("a plain node whose dial stays unanswered logs that the seed is secure") {
  End a(1);
  auto b = secure_end(2);
  const auto now = runtime::mono_now();
  for (const auto at : {now, now + Millis{400}})
    a.links.append_endpoint(b.transport.control_endpoint().text(), message(1), at);
  REQUIRE(turn_until(a, b, [&] { return !a.notes.empty(); }));
  CHECK_THAT(a.notes.front().text, Catch::Contains("is secure"));
  CHECK(b.received.empty());
}
