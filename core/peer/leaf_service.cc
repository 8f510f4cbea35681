#include "core/peer/leaf_service.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/calls.h"
#include "core/context/node_advert.h"
#include "core/router/authorize.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

// Membership does not report changes of this node's own description.
constexpr Millis kViewKeptFor{1'000};
constexpr std::size_t kLoggedRefusals = 64;

// A leaf needs to know a store's release and its part in replica sets and hand-overs. A leaf learns
// nothing about the store's consumers, registrations and schedules.
wire::ViewedStore view_of_store(const Membership& membership, const MemberRecord& member) {
  wire::ViewedStore store{
      {wire::UpdateKind::kAlive, member.id(), member.numbers(), {}, 0, member.life->about},
      member.live() ? wire::UpdateKind::kAlive : update_kind(member.state)};
  const BytesView bytes = membership.advert(member.id());
  auto advert = decode_advert(bytes);
  if (bytes.empty() || !advert) return store;
  advert->consumers.clear();
  advert->registrations = advert->declared = advert->declared_hashes = advert->durables = {};
  advert->hears_jobs = false;
  store.advert = encode_advert(*advert);
  return store;
}

// The time in which so many leaves can connect to a store without overloading it, in milliseconds.
// Running jobs wait for their claims meanwhile, so the time stays well below the default lease.
std::uint64_t spread_for(std::size_t leaves, trust::Mode mode) {
  constexpr std::size_t kLeavesAtOnce = 32;
  constexpr std::uint64_t kLongest = 6'000;
  const std::uint64_t each = trust::listens_securely(mode) ? 6 : 2;
  return std::min(kLongest, each * (leaves - std::min(leaves, kLeavesAtOnce)));
}

bool claims_more_than_a_leaf(const wire::Description& about, const NodeAdvert& advert) {
  return about.has_store || about.generation || !about.control_endpoint.empty() ||
         !about.data_endpoint.empty() || !about.hosts.empty() || !advert.registrations.empty() ||
         advert.hears_jobs || !advert.succeeds.empty() || !advert.durables.empty() ||
         advert.role != OwnerRole{};
}

// The log of changes shows the verified credential after the name, which must not imitate that.
bool is_one_word(std::string_view name) {
  return std::ranges::none_of(name, [](unsigned char c) { return c <= ' ' || c == 0x7F; });
}

}  // namespace

// CallOnBehalf is missing on purpose, because a leaf's calls have the identity of its connection.
bool LeafService::accepts(wire::Kind kind) {
  using enum wire::Kind;
  switch (kind) {
    case kRevocations:
    case kReplacedStore:
    case kWindowState:
    case kBlob:
    case kJobDone:
    case kJobHandBack:
    case kJobClaims:
    case kJobReport:
    case kJobFence:
    case kCancelCall:
    case kAnswer: return true;
    default: return call::is_call(kind);
  }
}

void LeafService::receive(const LeafSource& from, std::uint64_t cluster,
                          const IdentityPtr& identity, wire::Lane lane, wire::LeafMessage message) {
  const auto allowed = check_connection(cluster, identity);
  const bool on_control = lane == wire::Lane::kControl;
  if (const auto* ping = std::get_if<wire::LeafPing>(&message)) {
    if (allowed) return on_ping(from, lane, *ping);
    if (on_control) refuse(from, ping->token, allowed.error());
  } else if (auto* hello = std::get_if<wire::LeafHello>(&message); hello != nullptr && on_control) {
    if (allowed) return on_hello(from, identity, std::move(*hello));
    refuse(from, hello->token, allowed.error());
  } else if (std::holds_alternative<wire::Leave>(message)) {
    leaves_.on_leave(node_.turn.mono, from);
  } else {
    count_refused_message();
  }
}

Result<void> LeafService::check_connection(std::uint64_t cluster,
                                           const IdentityPtr& identity) const {
  if (cluster != wire::cluster_hash(node_.config.cluster))
    return fail(Code::kForbidden, "it belongs to the cluster " + shown(node_.config.cluster));
  if (identity && !identity->admitted) {
    return fail(Code::kForbidden, "it does not admit the user " + shown(identity->name) +
                                      "; start that node with --allow-user " + identity->name);
  }
  if (!is_limited(identity) || is_worker(identity)) return {};
  return fail(Code::kForbidden, "the credential " + shown(identity->name) + " has the role " +
                                    std::string(trust::role_name(identity->role)) +
                                    ", but a leaf needs the role node or worker");
}

Result<void> LeafService::check_hello(const LeafSource& from, const IdentityPtr& identity,
                                      const wire::LeafHello& hello) const {
  if (!node_.config.has_store) return fail(Code::kNoStore, "it has no data directory");
  const auto advert = decode_advert(hello.advert);
  if (!advert) return fail(advert.error());
  if (claims_more_than_a_leaf(*hello.self.about, *advert))
    return fail(Code::kForbidden, "a leaf can have no store, address or registration");
  // A plain listener sees no certificate, so it takes the leaf's word for the credential.
  if (identity && identity->key &&
      (advert->credential_key != identity->key || advert->credential != identity->name))
    return fail(Code::kForbidden, "the leaf names another credential than it has connected with");
  if (hello.self.id != from.id || hello.self.numbers.incarnation != from.incarnation ||
      from.id != trust::leaf_id(advert->credential_key, hello.key))
    return fail(Code::kForbidden, "the leaf's ID does not follow from its keys");
  if (!is_one_word(hello.self.about->name))
    return fail(Code::kInvalid, "the leaf's name has a space or a control character");
  if (!identity) return {};
  // An owner takes the topics of its windows only from adverts.
  for (const job::ConsumerAdvert& consumer : advert->consumers) {
    if (auto allowed = authorize_consumer(*identity, consumer.topics); !allowed) return allowed;
  }
  return {};
}

void LeafService::on_ping(const LeafSource& from, wire::Lane lane, const wire::LeafPing& ping) {
  if (leaves_.on_ping(node_.turn.mono, from, lane, ping)) acknowledge(from, {ping.token});
  if (lane != wire::Lane::kControl) return;
  if (node_.turn.mono >= view_expires_) renew_view();
  if (ping.view != view_version_) node_.turn.act(SendClient{Bytes(from.route), view_});
  acknowledge(from, {ping.token, ping.sent});
}

void LeafService::on_hello(const LeafSource& from, const IdentityPtr& identity,
                           wire::LeafHello hello) {
  const auto token = hello.token;
  if (const auto good = check_hello(from, identity, hello); !good)
    return refuse(from, token, good.error());
  if (leaves_.on_hello(node_.turn.mono, from, std::move(hello))) return acknowledge(from, {token});
  refuse(from, token,
         {Code::kFull, "it has no room for another leaf; the limit is " +
                           std::to_string(limits::kLeaves) + " leaves"});
}

void LeafService::acknowledge(const LeafSource& from, wire::LeafAck ack) {
  leaves_.describe(from, ack);
  ack.clock = node_.turn.wall;
  node_.turn.act(SendClient{Bytes(from.route), wire::encode_leaf(ack)});
}

void LeafService::refuse(const LeafSource& from, std::uint64_t token, const Error& why) {
  count_refused_message();
  acknowledge(from, {.token = token, .refusal = fit_text(why.message, limits::kErrorBytes)});
  if (logged_refusals_.size() >= kLoggedRefusals || !logged_refusals_.insert(why.message).second)
    return;
  node_.turn.note(LogCode::warning("member.leaf_refused"),
                  "node " + node_.config.name + " refuses a leaf: " + why.message);
}

void LeafService::renew_view() {
  const Membership& membership = node_.membership;
  wire::LeafView view;
  std::size_t bytes = 0;
  for (const bool live : {true, false}) {
    for (const MemberRecord& member : membership.members()) {
      if (!member.about().has_store || member.live() != live) continue;
      wire::ViewedStore store = view_of_store(membership, member);
      bytes += wire::encoded_size(store.self) + store.advert.size();
      if (bytes <= limits::kLeafViewBytes && view.stores.size() < limits::kLeafViewStores)
        view.stores.push_back(std::move(store));
    }
  }
  for (const NodeId& store : membership.retired()) {
    if (!node_.is_live(store) && view.retired.size() < limits::kLeafViewStores)
      view.retired.push_back(store);
  }
  // The hash leaves out the versions of the adverts, which change with every registration.
  view.version = view_version_ = wire::cluster_hash(wire::encode_leaf(view)) | 1;
  for (wire::ViewedStore& store : view.stores)
    store.self.advert_version = membership.advert_version(store.self.id);
  view.spread_ms = spread_for(leaves_.live(), node_.config.security);
  view_ = wire::encode_leaf(view);
  view_expires_ = node_.turn.mono + kViewKeptFor;
}

void LeafService::end_turn(bool may_have_changed) {
  if (!may_have_changed) return;
  view_expires_ = MonoTime::min();
  if (leaves_.live() == 0 || node_.membership.left()) return;
  const auto before = view_version_;
  renew_view();
  if (view_version_ == before) return;
  for (const MemberRecord& leaf : leaves_.all()) {
    if (leaf.live()) node_.turn.send(leaf.id(), wire::Lane::kControl, view_);
  }
}

void LeafService::metrics(MetricList& out) const {
  out.counter("headrace_leaf_messages_refused_total", messages_refused_,
              "Messages that a leaf may not send, and greetings of leaves that were refused.");
}

}  // namespace headrace
