// A few Peers in one thread: their frames, disks and clock are the test's.
#pragma once

#include <catch2/catch.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/peer/peer.h"
#include "core/store/memory_store.h"

namespace headrace {

class QuietEvents final : public EventPort {
 public:
  void set_member(const NodeId&, Incarnation, BytesView) override {}
  void remove_member(const NodeId&) override {}
  void forget_member(const NodeId& node) override { forgotten.push_back(node); }
  void receive(const Now&, const NodeId&, Incarnation, BytesView,
               const std::shared_ptr<const void>&) override {
    ++received;
  }
  std::size_t received = 0;
  std::vector<NodeId> forgotten;
};

struct TestPeer {
  QuietEvents events;
  MemoryStore store;
  std::unique_ptr<Peer> peer;
  std::map<NodeId, Reach> reached;
  std::vector<StartJob> started;
  std::set<job::RunId> stopped;
  std::map<CallNumber, Result<Answer>> answers;
  std::map<Bytes, std::vector<Bytes>> to_clients;  // by routing id: messages
  std::vector<ClientSubscribe> subscribed;
  std::vector<std::uint64_t> unsubscribed;
  std::vector<ClientPublish> published;
  std::vector<ServeCall> serves;
  std::vector<std::string> notes;
  std::size_t revocation_changes = 0;
  bool disk_stands_still = false, reads_stand_still = false;
  decltype(TurnOutput::reads) reads;  // that wait meanwhile
  bool cut = false;  // nothing comes in or goes out
  bool has_other_version = false;  // It and the other peers see each other's frames as of the next version.
  bool frozen = false;  // It takes no turns, and its frames wait.
  Micros clock_ahead{0};
  Nanos slept{0};  // Its monotonic clock has missed this time.
  IdentityPtr identity;           // What the stores verify about the connections of this leaf.
  std::map<NodeId, Bytes> routes;  // A leaf's routing ID at each store that it dials.
  CommitNumber synced = 0, told = 0;

  const NodeId& id() const { return peer->config().id; }
};

class PeerWorld {
 public:
  // A node; the first is the seed of the others.
  TestPeer& add(std::uint64_t number, bool with_store, const std::string& owner = "",
                bool daemon = false);
  // A leaf, whose seed is the first node. It uses the credential of `identity`, if there is one.
  TestPeer& add_leaf(std::uint64_t number, IdentityPtr identity = {});
  // The store sees the end of the leaf's control connection.
  void close_connection(TestPeer& leaf, TestPeer& store);
  // A frame of these messages from an admitted leaf, over its connections.
  void send_as_leaf(TestPeer& leaf, TestPeer& store, const std::vector<Bytes>& messages);
  // What the clocks of that node show.
  Now now_at(const TestPeer& one) const { return {now.mono - one.slept, now.wall + one.clock_ahead}; }
  // Until nothing is under way.
  void settle();
  void advance(Nanos duration);
  // Until `holds`, or for a minute.
  template <typename Holds>
  bool until(Holds&& holds) {
    for (int i = 0; i < 600 && !holds(); ++i) advance(Millis{100});
    return holds();
  }
  void meet();  // until all know each other and their adverts
  // A new life on the same store.
  Result<void> restart(TestPeer& one) const;
  // As its program has it done, to the end. Unless it retires, it then stays.
  void hand_over(TestPeer& from, bool retire = false);

  // The i-th started job of `at` ends.
  void finish(TestPeer& at, std::size_t i, JobEnd end = {});

  void frame(TestPeer& to, BytesView bytes, BytesView client = {},
             wire::Lane lane = wire::Lane::kControl);
  static Bytes framed(const wire::FrameHead& head, const std::vector<Bytes>& messages);
  wire::FrameHead head(const TestPeer& from, const TestPeer& to) const;
  wire::FrameHead client_head(const TestPeer& to) const;
  // A client's message to `to`, and what it is sent in turn.
  std::vector<Bytes> ask(TestPeer& to, const Bytes& message, const Bytes& client = "client");

  CallNumber next_call() { return ++last_call_; }

  Now now{MonoTime{std::chrono::hours{1}}, WallTime{std::chrono::hours{24 * 365 * 50}}};
  std::vector<std::unique_ptr<TestPeer>> peers;
  std::size_t frames = 0;
  // Bytes per second with which each node receives each lane. 0 means no limit.
  std::size_t rate = 0;
  std::vector<std::pair<NodeId, Bytes>> seen;  // messages on the wire and who they went to
  std::function<bool(BytesView message)> loses;  // on its way between two nodes
  std::function<void(Bytes& message)> alters;
  // Like a firewall, for every message on this lane and in this direction.
  std::function<bool(const TestPeer& from, const TestPeer& to, wire::Lane lane)> blocks;
  std::function<void(TestPeer& at, const Action& action)> observes;  // before it is carried out
  std::function<void(PeerConfig& config)> configure;  // each node that is added
  std::function<void(MemoryStore& store)> prepare_store;  // likewise

 private:
  bool turn(TestPeer& one);
  void carry(TestPeer& one, Action& action);
  bool connects(const TestPeer& from, const TestPeer* to, wire::Lane lane) const;
  TestPeer* at_endpoint(const std::string& endpoint);
  TestPeer* at_route(BytesView route);
  TestPeer& open(PeerConfig config);

  struct Frame {
    TestPeer* to;
    Bytes bytes;
    wire::Lane lane;
    Bytes route{};  // Of a leaf that has sent the frame.
    IdentityPtr identity{};
    MonoTime due{};
  };
  bool is_delayed(Frame& frame);
  std::map<std::pair<TestPeer*, wire::Lane>, MonoTime> busy_until_;
  std::vector<Frame> wire_;
  CallNumber last_call_ = 0;
  unsigned last_route_ = 0;
};

NewJob new_job(const std::string& topic = "work");
wire::Kind kind_of(BytesView message);
bool is_receipt(BytesView message);

}  // namespace headrace
