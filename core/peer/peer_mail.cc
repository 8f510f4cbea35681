// Frames that arrive: whose they are, and to which part each message goes.
#include "core/engine/store_engine.h"
#include "core/peer/peer.h"
#include "core/wire/kinds.h"

namespace headrace {
namespace {

// The kind of a message, and the reader behind it.
wire::Kind kind_of(wire::Reader& in) {
  in.array(UINT32_MAX);
  return static_cast<wire::Kind>(in.u64(UINT8_MAX));
}

bool is_member_kind(wire::Kind kind) { return kind >= wire::Kind::kHello && kind <= wire::Kind::kAdvertEdits; }
bool is_event_kind(wire::Kind kind) { return kind >= wire::Kind::kEvent && kind < wire::Kind::kAnswer; }
bool is_call_kind(wire::Kind kind) { return kind == wire::Kind::kBlob || kind >= wire::Kind::kAnswer; }

// A farewell, and the greeting of the next life, take the control lane. So they can overtake the last events.
// The first events after a pause can likewise overtake the news that a dead member is alive.
bool takes_events(const MemberRecord* member, Incarnation life) {
  return member != nullptr && life <= member->life->incarnation;
}

}  // namespace

void Peer::on_frame(const Now& now, wire::Lane lane, BytesView client, BytesView frame,
                    const std::shared_ptr<const void>& hold, const IdentityPtr& identity, const FindAddress& address) {
  at(now);
  wire::FrameReader reader(frame);
  if (!reader.ok()) {
    ++bad_frames_;
    return;
  }
  if (reader.is_of_other_version()) {
    ++strange_mail_;
    return refuse_other_version(node_, lane, client, identity, address, reader);
  }
  const wire::FrameHead& head = reader.head();
  if (node_.config.is_leaf()) return on_store_frame(reader);
  // A leaf uses a client's connections, but has an ID.
  if (!client.empty() && !head.sender.is_zero()) return on_leaf_frame(lane, client, reader, identity);
  const bool for_me = head.receiver.is_zero() || head.receiver == node_.config.id;
  const bool ours = for_me && head.cluster == wire::cluster_hash(node_.config.cluster);
  // A superseded node must not even answer pings, which may be meant for its copy.
  const bool stood_down = is_superseded() && head.sender != node_.config.id;
  if ((!ours || stood_down) && client.empty()) {
    ++strange_mail_;
    if (head.cluster != wire::cluster_hash(node_.config.cluster))
      member_security_.on_other_cluster(head.sender);
    const bool greets = head.receiver.is_zero() && !stood_down;
    if (const auto message = greets ? reader.next() : std::nullopt)
      node_.membership.receive_foreign(now.mono, *message, node_.config.cluster);
    return;
  }
  if (client.empty() && head.sender != node_.config.id) node_.membership.peer_heard(now.mono, head.sender, head.sender_incarnation);
  const bool this_life = head.receiver_incarnation == node_.config.incarnation;
  const bool may_be_member = client.empty() && !node_.membership.is_leaf(head.sender);
  const auto* member = may_be_member ? node_.membership.find(head.sender) : nullptr;
  const bool known =
      head.sender == node_.config.id ||
      (member != nullptr && member->live() && member->life->incarnation == head.sender_incarnation);
  if (known && client.empty()) router_.node_identities().note(head.sender, identity);
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    const auto kind = kind_of(in);
    if (!client.empty()) {
      // Before its hello is answered a client knows neither the cluster nor who lives here.
      if ((ours && this_life) || kind == call::Hello::kKind) {
        follow_listening();
        if (!router_.receive_from_client(client, identity, kind, in)) ++unknown_kinds_;
        if (!in.ok()) ++bad_frames_;
      } else {
        ++strange_mail_;
      }
    } else if (is_member_kind(kind)) {
      node_.membership.set_clock(now.wall.time_since_epoch() - now.mono.time_since_epoch());
      if (!node_.membership.receive(now.mono, head.sender, *message)) ++bad_frames_;
      if (this_life) router_.note_known_by(head.sender, head.sender_incarnation);
    } else if (!this_life || !(known || (kind == wire::Kind::kEventFrame && takes_events(member, head.sender_incarnation)))) {
      ++strange_mail_;
    } else if (is_event_kind(kind)) {
      const char* end = frame.data() + frame.size();
      if (kind == wire::Kind::kEventFrame) {  // the rest of the frame is its events
        node_.events.receive(by_clock_of(head.sender, now), head.sender, head.sender_incarnation,
                             {message->data(), static_cast<std::size_t>(end - message->data())}, hold);
        const bool may_return = member != nullptr && member->state == MemberState::kDead && member->life->incarnation == head.sender_incarnation;
        if (!known && !may_return && !node_.is_live(head.sender)) node_.events.remove_leaving_member(head.sender);
        return;
      }
      node_.events.receive(now, head.sender, head.sender_incarnation, *message, hold);
    } else {
      on_node_mail(head.sender, head.sender_incarnation, kind, in);
    }
  }
  if (!reader.ok()) ++bad_frames_;
}

// Nothing that a leaf sends reaches gossip, the event plane or the messages between stores.
void Peer::on_leaf_frame(wire::Lane lane, BytesView route, wire::FrameReader& reader, const IdentityPtr& identity) {
  if (is_superseded() || node_.membership.left()) return;
  const wire::FrameHead& head = reader.head();
  const LeafSource from{head.sender, head.sender_incarnation, route,
                        identity && identity->key ? trust::bytes_of(*identity->key) : BytesView{}};
  const bool for_me = head.receiver == node_.config.id && head.receiver_incarnation == node_.config.incarnation;
  const bool known = for_me && node_.membership.leaves().heard(turn_.mono, from);
  if (known) router_.node_identities().note(from.id, identity);
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    const auto kind = kind_of(in);
    if (wire::is_leaf_kind(kind)) {
      // A ping for an earlier incarnation is answered too, so that the leaf learns of this one.
      auto decoded = wire::decode_leaf(*message);
      if (!decoded) {
        ++bad_frames_;
      } else if (for_me || kind == wire::Kind::kLeafPing) {
        leaf_service_.receive(from, head.cluster, identity, lane, std::move(*decoded));
      }
    } else if (!known || !node_.is_live(from.id)) {
      ++strange_mail_;
    } else if (LeafService::accepts(kind)) {
      on_node_mail(from.id, from.incarnation, kind, in);
    } else {
      leaf_service_.count_refused_message();
    }
  }
  if (!reader.ok()) ++bad_frames_;
}

// At a leaf, every frame comes from a node that the leaf has dialled.
void Peer::on_store_frame(wire::FrameReader& reader) {
  const wire::FrameHead& head = reader.head();
  const NodeId& from = head.sender;
  const Incarnation life = head.sender_incarnation;
  const bool for_me = head.receiver == node_.config.id && head.receiver_incarnation == node_.config.incarnation;
  if (for_me) node_.membership.stores().heard(turn_.mono, from, life);
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    const auto kind = kind_of(in);
    if (wire::is_leaf_kind(kind)) {
      const auto decoded = wire::decode_leaf(*message);
      decoded ? node_.membership.stores().receive(turn_.mono, from, life, *decoded) : void(++bad_frames_);
      const auto* ack = decoded ? std::get_if<wire::LeafAck>(&*decoded) : nullptr;
      if (ack != nullptr && ack->admitted) router_.note_known_by(from, life);
      continue;
    }
    const auto* store = node_.membership.find(from);
    if (for_me && store != nullptr && store->live() && store->life->incarnation == life) {
      on_node_mail(from, life, kind, in);
    } else {
      ++strange_mail_;
    }
  }
  if (!reader.ok()) ++bad_frames_;
}

void Peer::on_node_mail(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in) {
  bool known_kind = true;
  if (kind == wire::Kind::kRevocations) {
    revocations_.receive(from, in);
  } else if (kind == wire::Kind::kReplica) {
    if (node_.config.replicas != nullptr) node_.config.replicas->receive(from, in);
  } else if (StoreEngine::takes(kind)) {
    known_kind = !engine_ || engine_->receive(from, life, kind, in);
  } else if (!is_call_kind(kind)) {
    known_kind = on_job_mail(from, life, kind, in);
  } else {
    if (kind == wire::Kind::kBlob) intake_.on_piece(from);
    follow_listening();
    known_kind = router_.receive_from_node(from, life, kind, in);
  }
  if (!known_kind) ++unknown_kinds_;
  if (!in.ok()) ++bad_frames_;
}

bool Peer::on_job_mail(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in) {
  using wire::Kind;
  wire::WindowId window;
  switch (kind) {
    case Kind::kJobItem: {
      wire::JobItem item;
      if (!decode(in, item)) return true;
      // Without its payload an item is lost: the next number, or a mark, shows the gap.
      const Bytes source(item.payload.blob != 0 ? from.raw() : BytesView{});  // Saves most jobs an allocation.
      if (auto payload = router_.payloads().take(source, item.payload)) {
        intake_.on_item(turn_, from, life, item, std::move(*payload));
      }
      return true;
    }
    case Kind::kAnnounce: {
      wire::Announce announce;
      decode(in, window);
      decode(in, announce);
      if (in.ok()) intake_.on_announce(turn_, from, life, window, announce);
      return true;
    }
    case Kind::kMark: {
      wire::Mark mark;
      decode(in, window);
      decode(in, mark);
      if (in.ok()) intake_.on_mark(turn_, from, life, window, mark);
      return true;
    }
    case Kind::kWindowOver: {
      wire::WindowOver over;
      decode(in, window);
      decode(in, over);
      if (in.ok()) intake_.on_over(from, life, window, over);
      return true;
    }
    case Kind::kJobDoneAck: {
      wire::JobDoneAck ack;
      if (decode(in, ack)) intake_.on_done_ack(turn_, from, life, ack);
      return true;
    }
    case Kind::kJobClaimsAck: {
      wire::JobClaimsAck ack;
      if (decode(in, ack)) intake_.on_claims_ack(turn_, from, life, ack);
      return true;
    }
    case Kind::kJobOrder:
      if (job::Order order; read_message(in, order)) intake_.on_order(turn_, from, life, order);
      return true;
    case Kind::kJobRecall:
      if (job::Recall recall; read_message(in, recall)) intake_.on_recall(turn_, from, recall);
      return true;
    case Kind::kJobNews:
      if (job::News news; read_message(in, news) && news.number < job::News::kNames.size()) turn_.act(news.event());
      return true;
    default: return false;
  }
}

}  // namespace headrace
