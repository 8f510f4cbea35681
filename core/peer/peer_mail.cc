// Frames that arrive: whose they are, and to which part each message goes.
#include <algorithm>

#include "core/job/job_owner.h"
#include "core/outbox/relay.h"
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "core/schedule/scheduler.h"
#include "core/settings/shared_settings.h"
#include "core/wire/kinds.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

constexpr std::size_t kBlobBytes =
    std::max(4 * limits::kJobPayloadBytes, limits::kEventPayloadBytes);
constexpr std::size_t kBlobSources = 64;         // all together at most 64 times that: see take_blob
constexpr std::size_t kAllBlobBytes = 256 << 20;

// The kind of a message, and the reader behind it.
wire::Kind kind_of(wire::Reader& in) {
  in.array(UINT32_MAX);
  return static_cast<wire::Kind>(in.u64(UINT8_MAX));
}

bool is_member_kind(wire::Kind kind) { return kind >= wire::Kind::kHello && kind <= wire::Kind::kAdvertEdits; }
bool is_stream_kind(wire::Kind kind) { return kind >= wire::Kind::kStreamOpen && kind < wire::Kind::kEvent; }
bool is_event_kind(wire::Kind kind) { return kind >= wire::Kind::kEvent && kind < wire::Kind::kAnswer; }
bool is_call_kind(wire::Kind kind) { return kind >= wire::Kind::kAnswer; }
bool is_setting_kind(wire::Kind kind) {
  return kind >= wire::Kind::kSettingDigest && kind <= wire::Kind::kSettingChanges;
}

}  // namespace

void Peer::on_frame(const Now& now, wire::Lane, BytesView client, BytesView frame,
                    const std::shared_ptr<const void>& hold) {
  wire::FrameReader reader(frame);
  if (!reader.ok() || reader.head().version != wire::kProtocolVersion) {
    ++bad_frames_;
    return;
  }
  const wire::FrameHead& head = reader.head();
  const bool for_me = head.receiver.is_zero() || head.receiver == config_.id;
  const bool ours = for_me && head.cluster == wire::cluster_hash(config_.cluster);
  // A superseded node must not even answer pings, which may be meant for its copy.
  const bool stood_down = generation_.is_superseded() && head.sender != config_.id;
  if ((!ours || stood_down) && client.empty()) {
    ++strange_mail_;
    return;
  }
  if (client.empty() && head.sender != config_.id) membership_.peer_heard(now.mono, head.sender, head.sender_incarnation);
  const bool this_life = head.receiver_incarnation == config_.incarnation;
  const auto* member = client.empty() ? membership_.find(head.sender) : nullptr;
  const bool known =
      head.sender == config_.id ||
      (member != nullptr && member->live() && member->life->incarnation == head.sender_incarnation);
  while (const auto message = reader.next()) {
    wire::Reader in(*message);
    const auto kind = kind_of(in);
    if (!client.empty()) {
      // Before its hello is answered a client knows neither the cluster nor who lives here.
      if ((ours && this_life) || kind == call::Hello::kKind) on_client_mail(now, client, *message);
      else ++strange_mail_;
    } else if (is_member_kind(kind)) {
      membership_.set_clock(now.wall.time_since_epoch() - now.mono.time_since_epoch());
      if (!membership_.receive(now.mono, head.sender, *message)) ++bad_frames_;
      if (this_life) note_known_by(head.sender, head.sender_incarnation);
    } else if (!known || !this_life) {
      ++strange_mail_;
    } else if (is_event_kind(kind)) {
      const char* end = frame.data() + frame.size();
      if (kind == wire::Kind::kEventFrame) {  // the rest of the frame is its events
        return events_.receive(by_clock_of(head.sender, now), head.sender, head.sender_incarnation,
                               {message->data(), static_cast<std::size_t>(end - message->data())}, hold);
      }
      events_.receive(now, head.sender, head.sender_incarnation, *message, hold);
    } else {
      on_node_mail(now, head.sender, head.sender_incarnation, *message);
    }
  }
  if (!reader.ok()) ++bad_frames_;
}

void Peer::on_node_mail(const Now& now, const NodeId& from, Incarnation life, BytesView message) {
  wire::Reader in(message);
  const auto kind = kind_of(in);
  const Bytes source(from.raw());
  bool known = true;
  if (kind == wire::Kind::kBlob) {
    known = take_blob(now, source, in);
  } else if (kind == wire::Kind::kAnswer) {
    on_reply(now, in, source);
  } else if (kind == wire::Kind::kWaitCause) {
    on_wait_cause(from, in);
  } else if (is_setting_kind(kind)) {
    if (settings_) known = settings_->receive(now.mono, from, kind, in);
  } else if (kind == wire::Kind::kMarksAsk || kind == wire::Kind::kMarksTell) {
    if (scheduler_) scheduler_->receive(at(now), from, kind, in);
  } else if (is_stream_kind(kind)) {
    const auto join = [&](std::uint64_t blob) { return payload_of(source, {{}, blob}); };
    if (!relay_ || settings_->has_retired_itself(from)) return;
    known = relay_->receive(at(now), from, kind, in, join);
  } else if (is_call_kind(kind)) {
    known = on_call(now, {Caller::Kind::kNode, 0, from, {}, life}, kind, in, source);
  } else {
    known = on_job_mail(now, from, life, kind, in);
  }
  if (!known) ++unknown_kinds_;
  if (!in.ok()) ++bad_frames_;
}

bool Peer::on_job_mail(const Now& now, const NodeId& from, Incarnation life, wire::Kind kind,
                       wire::Reader& in) {
  using wire::Kind;
  wire::WindowId window;
  switch (kind) {
    case Kind::kJobItem: {
      wire::JobItem item;
      if (!decode(in, item)) return true;
      // Without its payload an item is lost: the next number, or a mark, shows the gap.
      if (auto payload = payload_of(Bytes(from.raw()), item.payload)) {
        intake_.on_item(at(now), from, life, item, std::move(*payload));
      }
      return true;
    }
    case Kind::kAnnounce: {
      wire::Announce announce;
      decode(in, window);
      decode(in, announce);
      if (in.ok()) intake_.on_announce(at(now), from, life, window, announce);
      return true;
    }
    case Kind::kMark: {
      wire::Mark mark;
      decode(in, window);
      decode(in, mark);
      if (in.ok()) intake_.on_mark(at(now), from, life, window, mark);
      return true;
    }
    case Kind::kWindowOver: {
      wire::WindowOver over;
      decode(in, window);
      decode(in, over);
      if (in.ok()) intake_.on_over(at(now), from, life, window, over);
      return true;
    }
    case Kind::kJobDoneAck: {
      wire::JobDoneAck ack;
      if (decode(in, ack)) intake_.on_done_ack(at(now), from, life, ack);
      return true;
    }
    case Kind::kJobClaimsAck: {
      wire::JobClaimsAck ack;
      if (decode(in, ack)) intake_.on_claims_ack(at(now), from, life, ack);
      return true;
    }
    case Kind::kWindowState: {
      wire::WindowState state;
      decode(in, window);
      decode(in, state);
      if (in.ok() && owner_) owner_->on_state(at(now), from, life, window, state);
      return true;
    }
    case Kind::kJobDone: {
      wire::JobDone done;
      if (!decode(in, done) || !owner_) return true;
      std::optional<Bytes> result;
      if (done.blob != 0) {
        result = payload_of(Bytes(from.raw()), {{}, done.blob});
        if (!result) return true;  // a piece was lost: it is repeated
        done.result = *result;
      }
      if (done.outputs > done.result.size() || done.result.size() - done.outputs > limits::kResultBytes) in.fail();
      if (!in.ok() || (for_results_.used_up() && done.result.size() > job::kResultInStanding)) return true;
      for_results_.take(done.result.size());
      for_results_.hand_on(done.result.size());
      owner_->on_done(at(now), from, life, done);
      return true;
    }
    case Kind::kJobHandBack: {
      wire::JobHandBack back;
      if (decode(in, back) && owner_) owner_->on_hand_back(at(now), from, back);
      return true;
    }
    case Kind::kJobClaims: {
      wire::JobClaims claims;
      if (decode(in, claims) && owner_) owner_->on_claims(at(now), from, life, claims);
      return true;
    }
    case Kind::kJobReport:
      if (job::Report report; read_message(in, report) && owner_) owner_->on_report(at(now), from, std::move(report));
      return true;
    case Kind::kJobOrder:
      if (job::Order order; read_message(in, order)) intake_.on_order(at(now), from, life, order);
      return true;
    case Kind::kJobRecall:
      if (job::Recall recall; read_message(in, recall)) intake_.on_recall(at(now), from, recall);
      return true;
    case Kind::kJobFence:
      if (job::Fence fence; read_message(in, fence) && porter_) porter_->on_fence(now, fence);
      return true;
    case Kind::kJobNews:
      if (job::News news; read_message(in, news) && news.number < job::News::kNames.size()) turn_.act(news.event());
      return true;
    default: return false;
  }
}

void Peer::on_client_mail(const Now& now, BytesView client, BytesView message) {
  wire::Reader in(message);
  const auto kind = kind_of(in);
  const Bytes source(client);
  if (const auto at = clients_.find(source); at != clients_.end()) at->second.heard = now.mono;
  bool known = true;
  if (kind == wire::Kind::kBlob) {
    known = take_blob(now, source, in);
  } else if (kind != wire::Kind::kClientAlive) {
    known = is_call_kind(kind) && on_call(now, {Caller::Kind::kClient, 0, {}, source}, kind, in, source);
  }
  if (!known) ++unknown_kinds_;
  if (!in.ok()) ++bad_frames_;
}

bool Peer::take_blob(const Now& now, const Bytes& source, wire::Reader& in) {
  wire::BlobPiece piece;
  if (!decode(in, piece)) return true;
  auto at = blobs_.find(source);
  if (at == blobs_.end()) {
    if (blobs_.size() >= kBlobSources) {  // the one that holds least to lose makes room
      auto least = blobs_.begin();
      for (auto other = blobs_.begin(); other != blobs_.end(); ++other) {
        if (other->second.blobs.held_bytes() < least->second.blobs.held_bytes()) least = other;
      }
      blobs_.erase(least);
    }
    at = blobs_.emplace(source, Pieces{wire::BlobAssembler(limits::kBlobs, kBlobBytes)}).first;
  }
  std::size_t held = 0;
  for (const auto& [other, pieces] : blobs_) held += pieces.blobs.held_bytes();
  if (piece.offset == 0 && held + piece.total > kAllBlobBytes) return true;  // lost: its sender tries again
  at->second.blobs.add(piece);
  at->second.piece_at = now.mono;
  return true;
}

std::optional<Bytes> Peer::payload_of(const Bytes& source, const wire::PayloadRef& ref) {
  if (ref.blob == 0) return Bytes(ref.inlined);
  const auto at = blobs_.find(source);
  if (at == blobs_.end()) return {};
  auto whole = at->second.blobs.take(ref.blob);
  if (at->second.blobs.held_bytes() == 0) blobs_.erase(at);
  return whole;
}

}  // namespace headrace
