// Dealers: the dialling side of a Transport. Transport's header describes links and their limits.
//
// Without a credential, libzmq dials and redials each DEALER. With a credential, a certificate
// exchange (see CertificateClient) comes first, and the lane counts as full meanwhile. libzmq never
// redials such a DEALER, because a restarted peer has forgotten the dialler's key. When the
// connection ends, the DEALER looks full. RedialWatch notices that, and a new exchange begins.
//
// A plain data lane begins with a UnixSender, if the peer listens for one. If that sender fails, a
// DEALER takes its place and its waiting frames.
//
// A leaf's DEALERs also receive. They must stay connected without a send, so a DEALER whose
// connection has ended is replaced at once.
//
// Owned by the Transport and called by its thread. Only close() blocks.
#pragma once

#include <poll.h>

#include <array>
#include <deque>
#include <optional>
#include <random>
#include <unordered_map>
#include <vector>

#include "transport/certificates/certificate_client.h"
#include "transport/certificates/key_table.h"
#include "transport/dialling/redial_watch.h"
#include "transport/dialling/zones.h"
#include "transport/news.h"
#include "transport/system/file_limit.h"
#include "transport/system/steady_time.h"
#include "transport/transport.h"
#include "transport/unix/unix_sender.h"

namespace headrace::transport {

inline bool uses_unix_sockets(const TransportOptions& options) {
  return options.unix_sockets && !options.security.credential;
}

class Dealers final {
 public:
  // All arguments must outlive this object.
  Dealers(zmq::context_t& context, const TransportOptions& options, KeyTable& keys, News& news,
          TransportStats& stats)
      : context_(context), options_(options), keys_(keys), news_(news), stats_(stats) {}

  // Transport describes these methods.
  Result<LinkId> open_link(const Endpoint& control, const std::optional<Endpoint>& data);
  Result<void> set_endpoint(LinkId id, Lane lane, const Endpoint& to);
  Endpoint dialled(const Endpoint& told) const { return zones_.here(told); }
  void close_link(LinkId id);
  bool is_connecting(LinkId id);
  std::vector<LinkId> distant_handshakes(Lane lane) const;
  std::vector<Endpoint> connected_endpoints() const;
  Nanos longest_exchange_round_trip()
      const;  // Of the certificate exchanges, which precede a DEALER.
  void close_idle(Nanos idle);
  void lost_addresses(const std::vector<std::string>& hosts) const;
  void look_for_certificate_server(LinkId id);
  void look_at_other_cluster(const Endpoint& node);
  Sent send(LinkId id, Lane lane, Bytes& frame);
  std::vector<Bytes> take_spare() { return spare_->take(); }
  void close(Millis flush);
  std::vector<LinkId> links_with_data_to(const Endpoint& peer) const;
  std::vector<LinkId> links_with_unconnected_data() const;  // Their first frames wait in libzmq.

  // Closes the DEALERs to keys that the KeyTable has revoked.
  void close_revoked();
  // Reports that a node has connected from the numeric address `source`, which may be empty.
  void met(std::string_view source);

  struct Received {
    LinkId link{};
    zmq::message_t frame{};
    bool first = false;  // Of this DEALER.
  };
  // At a leaf, after a wait: finds the DEALERs that may have frames. `items` is the wait's list.
  void find_unread(const std::vector<pollfd>& items);
  // Takes one frame of this lane from those DEALERs, which take turns.
  std::optional<Received> receive(Lane lane);

  // The number of Unix sockets with queued frames. If it grows, the current wait must begin again.
  std::size_t backlogs() const { return backlogs_.size(); }
  // Before a wait: adds the descriptors that announce room, and returns how long the wait may be.
  Nanos prepare_wait(std::vector<pollfd>& items);
  // Call this after a wait. Ages are measured against this time.
  void set_time(MonoTime now) { now_ = now; }
  // Advances the backlogs and the exchanges, and reports the full lanes that have room again.
  void tell_room(TransportEvents& events);

 private:
  struct Dealer {
    Endpoint at;  // The peer's address for this lane, or that of its CertificateServer.
    RedialWatch watch;
    MonoTime used{};
    MonoTime opened{};
    bool full = false;
    zmq::socket_t socket{};  // None until a certificate exchange has succeeded.
    Endpoint connected_to{};
    std::optional<trust::Key> key{};  // Set if the peer is secure.
    std::optional<CertificateClient> exchange{};
    RedialDelay backoff{};
    std::unique_ptr<UnixSender> sender{};  // In place of `socket`.
    std::optional<RoutingId> leaf_id{};    // That of its link.
    bool has_received = false;
    Nanos round_trip{};
    Nanos extra_time{};  // For its handshake.
    // The socket's descriptor may not announce its state, because the socket was used or has
    // signalled since it was last asked.
    bool must_ask = true;

    bool has_room();
  };
  struct Link {
    std::array<std::optional<Endpoint>, 2> endpoints{};
    std::array<std::optional<Dealer>, 2> dealers{};
    std::optional<RoutingId> leaf_id{};  // The routing id of both DEALERs, at a leaf.
    std::array<Nanos, 2> extra_time{};   // Grows with each DEALER that does not connect in time.
  };
  struct LaneOf {
    LinkId link;
    Lane lane;
  };

  Dealer* dealer_of(const LaneOf& lane);
  Endpoint address_for(const Link& link, Lane lane) const;
  Dealer* open_dealer(Link& link, Lane lane);
  Result<void> connect(Dealer& dealer, Lane lane, const Endpoint& to);
  Put put(LinkId id, Dealer& dealer, Bytes& frame);
  Nanos prepare_sending(std::vector<pollfd>& items);
  bool prepare_reading(std::vector<pollfd>& items);
  void go_on_sending();
  void fall_back(std::optional<Dealer>& dealer);
  CertificateClient begin_exchange(const Endpoint& at);
  void continue_exchange(const LaneOf& lane, Dealer& dealer);
  void go_on_looking();
  void warn_of_shared_authority(const Endpoint& at, const Listener& node);
  void give_up(Link& link, Lane lane);
  void drop_dealer(std::optional<Dealer>& dealer, Lane lane, Millis linger);
  void close_spare();
  bool evict_oldest(Lane lane);
  void keep_limit(Lane lane, std::size_t to_open);
  void keep_reserve(Lane lane);

  zmq::context_t& context_;
  const TransportOptions& options_;
  KeyTable& keys_;
  News& news_;
  TransportStats& stats_;
  Zones zones_;
  SpareDescriptors spare_descriptors_;
  const std::shared_ptr<SpareFrames> spare_ = std::make_shared<SpareFrames>();
  std::array<std::size_t, 2> open_{};
  std::unordered_map<LinkId, Link> links_;
  std::uint64_t links_made_ = 0;
  // Numbers the DEALERs. The start is random, so that a restarted node, or a second node with the
  // same identity, does not reuse routing ids.
  std::uint32_t dealers_made_ = std::random_device{}();
  std::minstd_rand jitter_{dealers_made_};
  std::vector<LaneOf> full_;              // Lanes whose owner waits for on_room().
  std::vector<LinkId> backlogs_;          // Links whose UnixSender may have frames that wait.
  std::vector<CertificateClient> looks_;  // Exchanges that end with the listener's offer.
  std::vector<std::pair<LaneOf, std::size_t>> polled_;  // At a leaf, with their places in the wait.
  std::array<std::deque<LinkId>, 2> unread_;  // For each lane, the links that receive() will try.
  MonoTime now_ = steady_now();
};

}  // namespace headrace::transport
