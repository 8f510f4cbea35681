// Who may make which call, and what a forwarded call tells its server about the caller.
#include "core/router/authorize.h"

#include "core/wire/call.h"
#include "tests/unit/call_bytes.h"
#include "tests/unit/metric.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace::authorize_test {
namespace {

using Kind = Caller::Kind;

call::Transact transact(const std::string& topic, bool local = false) {
  DurableEvent event;
  event.topic = topic;
  event.local = local;
  call::Transact call;
  REQUIRE(append_item(call.items, event, EventId::from_halves(1, 2)));
  return call;
}

call::AddJobs add(const std::vector<std::string>& topics) {
  call::AddJobs call;
  for (const auto& topic : topics) {
    call.jobs.push_back(new_job(topic));
    call.jobs.back().id = JobId::from_halves(777, call.jobs.size());
  }
  return call;
}

PeerConfig daemon_config() {
  PeerConfig config;
  config.has_store = config.daemon = true;
  return config;
}

IdentityPtr identity(std::uint64_t actions, call::Topics topics = {}) {
  return std::make_shared<CallerIdentity>(CallerIdentity{"hall", actions, std::move(topics)});
}

bool allows(const IdentityPtr& who, const call::Any& call) {
  return authorize({.kind = Kind::kClient, .identity = who}, call, daemon_config()).has_value();
}

template <typename... Calls>
std::vector<call::Any> one_of_each(const std::variant<Calls...>*) {
  return {Calls{}...};
}

// Passes a call of the client "client" to the node.
void send(PeerWorld& w, TestPeer& to, const Bytes& message, const IdentityPtr& who) {
  const auto frame = std::make_shared<const Bytes>(PeerWorld::framed(w.client_head(to), {message}));
  to.peer->on_frame(w.now, wire::Lane::kControl, "client", *frame, frame, who);
}

wire::AnswerMessage last_answer(const TestPeer& at) {
  wire::Reader in(at.to_clients.at("client").back());
  in.array(64);
  REQUIRE(in.u64() == number(wire::Kind::kAnswer));
  wire::AnswerMessage answer;
  REQUIRE(decode(in, answer));
  return answer;
}

}  // namespace

TEST_CASE("The kind of a caller decides which calls it may make") {
  const auto callers = [](const call::Any& call, const PeerConfig& node = daemon_config()) {
    std::string allowed;
    if (authorize({Kind::kProgram}, call, node)) allowed += 'p';
    if (authorize({Kind::kClient}, call, node)) allowed += 'c';
    if (authorize({Kind::kNode}, call, node)) allowed += 'n';
    return allowed;
  };
  using How = call::ChangeSchedule::How;
  CHECK(callers(call::AddJobs{}) == "pcn");
  CHECK(callers(call::Publish{}) == "c");
  CHECK(callers(call::Unsubscribe{}) == "c");
  CHECK(callers(call::Declare{}) == "p");
  CHECK(callers(call::HandOver{}) == "p");
  CHECK(callers(call::ListKept{}) == "c");
  CHECK(callers(call::ListKept{}, PeerConfig{}).empty());
  CHECK(callers(call::ChangeSchedule{How::kSet}) == "pcn");
  CHECK(callers(call::ChangeSchedule{How::kPrune}) == "pn");
  CHECK(callers(call::ChangeSchedule{.by = {DeclaredBy::kFile}}) == "pn");
  CHECK(callers(transact("a")) == "pcn");
  CHECK(callers(transact("a", true)) == "p");
  CHECK(callers(transact("a", true), PeerConfig{}).empty());
}

TEST_CASE("An identity allows a call only if it lists the call's action") {
  for (const auto& call : one_of_each(static_cast<const call::Any*>(nullptr))) {
    CAPTURE(call.index());
    const auto own = CallerIdentity::bit(call::action_of(call));
    CHECK(allows(identity(own), call) == allows(nullptr, call));
    CHECK_FALSE(allows(identity(~own), call));
    if (call::action_of(call) == call::Action::kRead) CHECK_FALSE(call::changes(call));
  }
}

TEST_CASE("An identity with topics allows only these topics and the topics below them") {
  const auto who = identity(UINT64_MAX, {"sensor", "hall.door"});
  CHECK(allows(who, add({"sensor", "sensor.1", "hall.door.open"})));
  CHECK_FALSE(allows(who, add({"sensor", "sensors"})));
  CHECK_FALSE(allows(who, add({"hall"})));
  CHECK(allows(who, call::Publish{"sensor.2"}));
  CHECK_FALSE(allows(who, call::Publish{"other"}));
  CHECK(allows(who, call::Subscribe{1, {"sensor.*"}}));
  CHECK_FALSE(allows(who, call::Subscribe{1, {"*.door"}}));
  CHECK(allows(who, transact("sensor.3")));
  CHECK_FALSE(allows(who, transact("other")));
  CHECK_FALSE(allows(who, call::FindJobs{}));
  CHECK(allows(who, call::FindJobs{{.topic = "sensor.*"}}));
  CHECK(allows(who, call::GetJob{}));
  CHECK_FALSE(allows(who, call::ChangeJobs{}));
  CHECK_FALSE(allows(who, call::ViewOutbox{}));
  CHECK_FALSE(allows(who, call::ChangeSchedule{}));
}

TEST_CASE("A client's identity reaches the owner to which its call is forwarded") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& front = w.add(2, false);
  w.meet();
  const auto who = identity(CallerIdentity::bit(call::Action::kAddJobs), {"work"});
  w.seen.clear();
  send(w, front, test::encoded(1, add({"work.1"})), who);
  w.settle();
  CHECK(last_answer(front).code == 0);

  const auto wrapped = std::ranges::find_if(
      w.seen, [](const auto& one) { return kind_of(one.second) == wire::Kind::kCallOnBehalf; });
  REQUIRE(wrapped != w.seen.end());
  CHECK(wrapped->first == owner.id());
  wire::Reader in(wrapped->second);
  in.array(64);
  in.u64();
  CallOnBehalf read;
  REQUIRE(decode(in, read));
  CHECK(read.identity == *who);

  // The owner checks the identity too.
  const auto forbidden = test::encoded(99, add({"other"}));
  Bytes message;
  encode(message, CallOnBehalf{*who, forbidden});
  w.seen.clear();
  w.frame(owner, PeerWorld::framed(w.head(front, owner), {message}));
  w.settle();
  CHECK(std::ranges::any_of(w.seen, [](const auto& one) {
    return one.second.find("is not allowed to use the topic") != Bytes::npos;
  }));
}

TEST_CASE("A client cannot claim an identity for itself") {
  PeerWorld w;
  auto& node = w.add(1, true);
  w.settle();
  const auto call = test::encoded(1, add({"work"}));
  Bytes message;
  encode(message, CallOnBehalf{{"root", UINT64_MAX}, call});
  send(w, node, message, identity(0));
  w.settle();
  CHECK(node.to_clients["client"].empty());
  CHECK(node.peer->unknown_kinds() == 1);

  send(w, node, call, identity(0));
  w.settle();
  CHECK(last_answer(node).code == static_cast<std::uint8_t>(Code::kForbidden));
  CHECK(test::metric(*node.peer, "calls_refused_total") == 1);
}

}  // namespace headrace::authorize_test
