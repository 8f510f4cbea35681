#include "core/member/joiner.h"

#include <algorithm>
#include <utility>

#include "core/base/backoff.h"
#include "core/base/utf8.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

constexpr unsigned kRememberedTries = 8;  // then, once others are known, the address is given up
constexpr unsigned kTriesUntilLogged = 5;  // about six seconds
constexpr std::size_t kDialledLately = 1'024;
constexpr std::size_t kMissingAtOnce = 8;
constexpr std::chrono::seconds kGreetMissingEvery{30};

}  // namespace

Joiner::Joiner(Shared& shared, const std::vector<std::string>& seeds, const std::string& owner,
               const std::vector<std::string>& remembered)
    : shared_(shared), last_round_(shared.first_number()) {
  const auto add = [&](const std::string& endpoint, bool seed, bool given) {
    const bool known = std::any_of(contacts_.begin(), contacts_.end(),
                                   [&](const Contact& c) { return c.endpoint == endpoint; });
    if (known || contacts_.size() >= limits::kSeeds) return;
    Contact contact;
    contact.endpoint = endpoint;
    contact.seed = seed;
    contact.given = given;
    contacts_.push_back(std::move(contact));
  };
  if (!owner.empty() && std::find(seeds.begin(), seeds.end(), owner) == seeds.end()) {
    add(owner, false, true);
  }
  for (const auto& endpoint : seeds) add(endpoint, true, true);
  for (const auto& endpoint : remembered) add(endpoint, false, false);
}

void Joiner::start() {
  started_at_ = shared_.now;
  for (auto& contact : contacts_) {
    if (contact.endpoint == shared_.self().about().control_endpoint) {
      contact.self = true;
    } else {
      dial(contact);
    }
  }
  reconnect_at_ = shared_.now + shared_.jittered(shared_.profile.reconnect_interval);
  greet_missing_at_ = shared_.now + kGreetMissingEvery;
}

std::uint64_t Joiner::say_hello(const std::string& endpoint, const MemberRecord* expected,
                                NodeId to) {
  wire::Hello hello;
  hello.round = ++last_round_;
  hello.self = shared_.alive_update(shared_.self());
  if (expected != nullptr && expected->state != MemberState::kAlive) {
    hello.belief = shared_.state_update(*expected);
  }
  shared_.send(to, endpoint, hello);
  return hello.round;
}

void Joiner::dial(Contact& contact) {
  if (contact.attempts > 0) contact.tried = true;
  const bool is_late = contact.attempts >= kTriesUntilLogged && !shared_.may_still_answer(started_at_);
  if (is_late && contact.id.is_zero() && contact.failure.empty()) {
    log_failure(contact, LogCode::warning("member.join_failed"),
                "no node answers there; check the address and --cluster, that the node runs and "
                "listens on this network, and that firewalls allow connections in both directions");
  }
  const auto& profile = shared_.profile;
  const Backoff pauses{profile.hello_backoff, profile.hello_backoff_max};
  contact.next_at = shared_.now + shared_.jittered(pauses.after_pauses(contact.attempts++));
  if (contact.stores.empty()) contact.round = say_hello(contact.endpoint, shared_.table.find(contact.id));
  for (const NodeId& id : contact.stores) contact.round = say_hello(contact.endpoint, shared_.table.find(id), id);
}

bool Joiner::awaits_first_answer() const {
  return std::ranges::any_of(contacts_, [](const Contact& contact) {
    return contact.given && !contact.self && contact.id.is_zero() && contact.failure.empty();
  });
}

void Joiner::log_failure(Contact& contact, LogCode code, const std::string& why) {
  if (!contact.given || std::exchange(contact.failure, why) == why) return;
  const auto* rest = shared_.table.live() > 1 ? "; this node keeps trying"
                                              : "; this node is alone, and keeps trying";
  shared_.outputs.emplace_back(Note{code, "cannot join " + contact.endpoint + ": " + why + rest});
}

void Joiner::refused(std::uint64_t round, const std::string& reason, NodeId member) {
  const auto code = LogCode::warning("member.join_refused");
  const auto why = "refuses, because " + printable(reason);
  for (auto& contact : contacts_) {
    if (contact.round == round && contact.given)
      return log_failure(contact, code, "the node there " + why);
  }
  if (member.is_zero() || std::exchange(last_refusal_, why) == why) return;
  shared_.outputs.emplace_back(Note{code, "cannot join node " + member.hex() + ": it " + why});
}

std::string Joiner::on_other_version(std::uint64_t round) {
  const auto contact = std::ranges::find(contacts_, round, &Contact::round);
  if (round == 0 || contact == contacts_.end()) return {};
  if (contact->given) contact->failure = "another protocol version";
  return contact->endpoint;
}

void Joiner::tick() {
  for (auto& contact : contacts_) {
    if (contact.next_at <= shared_.now) dial(contact);
  }
  if (shared_.table.live() > 1) {
    std::erase_if(contacts_, [](const Contact& contact) {
      return !contact.given && contact.attempts > kRememberedTries;
    });
  }
  if (reconnect_at_ <= shared_.now) reconnect();
  if (greet_missing_at_ <= shared_.now) greet_missing();
}

// These hellos name their receiver, because another cluster may have the address by now.
void Joiner::greet_missing() {
  greet_missing_at_ = shared_.now + kGreetMissingEvery;
  std::erase_if(missing_, [this](const PinnedAddress& one) {
    const MemberRecord* member = shared_.table.find(one.node);
    return (member != nullptr && member->live()) || shared_.retired.contains(one.node);
  });
  for (auto left = std::min(missing_.size(), kMissingAtOnce); left > 0; --left) {
    const auto& [id, endpoint] = missing_[missing_greeted_++ % missing_.size()];
    const MemberRecord* member = shared_.table.find(id);
    const bool is_redialled =
        member != nullptr && member->state == MemberState::kDead && member->about().has_store;
    // In a large cluster, a few members are enough.
    if (!is_redialled && shared_.random.below(shared_.table.live()) < kMissingAtOnce)
      say_hello(endpoint, member, id);
  }
}

void Joiner::look_for(NodeId node, const std::string& endpoint) {
  if (missing_.empty()) greet_missing_at_ = shared_.now + kGreetMissingEvery;
  std::erase_if(missing_, [&](const PinnedAddress& one) { return one.node == node; });
  if (missing_.size() == limits::kRememberedStores) missing_.erase(missing_.begin());
  missing_.push_back({node, endpoint});
  for (auto& contact : contacts_) {
    if (!contact.given && contact.endpoint == endpoint) contact.stores.insert(node);
  }
}

// With probability dead/live, so that a cluster dials each of its dead about once an interval,
// whatever its size.
void Joiner::reconnect() {
  const auto& profile = shared_.profile;
  reconnect_at_ = shared_.now + shared_.jittered(profile.reconnect_interval);
  std::erase_if(dialled_, [&](const auto& entry) {
    return entry.second + profile.reply_timeout <= shared_.now;
  });
  const auto all = shared_.table.all().size();
  const auto live = shared_.table.live();
  if (all == live || shared_.random.below(live) >= all - live) return;
  const auto picked = shared_.table.sample(shared_.random, 1, [](const MemberRecord& member) {
    return member.state == MemberState::kDead && member.about().has_store;
  });
  for (const MemberRecord* store : picked) say_hello(store->about().control_endpoint, store, store->id());
}

void Joiner::hello(const std::string& endpoint, const MemberRecord* expected) {
  if (endpoint.empty() || endpoint == shared_.self().about().control_endpoint) return;
  const auto at = dialled_.find(endpoint);
  if (at != dialled_.end() && shared_.now < at->second + shared_.profile.reply_timeout) return;
  if (at == dialled_.end() && dialled_.size() >= kDialledLately) return;
  dialled_[endpoint] = shared_.now;
  say_hello(endpoint, expected);
}

void Joiner::answered(std::uint64_t round, NodeId from) {
  for (auto& contact : contacts_) {
    if (contact.round != round && contact.id != from && !contact.stores.contains(from)) continue;
    if (!std::exchange(contact.failure, {}).empty())
      shared_.outputs.emplace_back(Note{LogCode::info("member.joined"), "joined " + contact.endpoint});
    contact.id = from;
    contact.attempts = 0;
    contact.next_at = kNever;
  }
}

void Joiner::was_self(std::uint64_t round) {
  for (auto& contact : contacts_) {
    if (contact.round != round) continue;
    contact.self = true;
    contact.next_at = kNever;
  }
}

void Joiner::synced(NodeId with) {
  for (auto& contact : contacts_) {
    if (contact.id == with) contact.synced = contact.tried = true;
  }
}

void Joiner::lost(NodeId member) {
  // A member without a store returns through the stores, unless the cluster has none.
  const auto has_store = [](const MemberRecord& one) { return one.about().has_store; };
  const MemberRecord& gone = *shared_.table.find(member);
  if (has_store(gone) ||
      (gone.state == MemberState::kDead && std::ranges::none_of(shared_.table.all(), has_store)))
    look_for(member, gone.about().control_endpoint);
  for (auto& contact : contacts_) {
    if (contact.id != member) continue;
    contact.attempts = 0;
    contact.next_at = shared_.now + shared_.jittered(shared_.profile.hello_backoff);
    contact.tried = true;
  }
}

NodeId Joiner::met_at(const std::string& endpoint) const {
  const auto at = std::find_if(contacts_.begin(), contacts_.end(), [&](const Contact& contact) {
    return contact.endpoint == endpoint;
  });
  return at == contacts_.end() ? NodeId{} : at->id;
}

bool Joiner::waits_for_sync(NodeId member) const {
  return std::any_of(contacts_.begin(), contacts_.end(), [&](const Contact& contact) {
    return contact.id == member && !contact.synced;
  });
}

std::optional<NodeId> Joiner::next_to_sync(NodeId except) const {
  for (const auto& contact : contacts_) {
    if (contact.id.is_zero() || contact.id == except || contact.synced) continue;
    const MemberRecord* member = shared_.table.find(contact.id);
    if (member != nullptr && member->live()) return contact.id;
  }
  return {};
}

bool Joiner::settled() const {
  bool seeds = false;
  bool synced = false;
  for (const auto& contact : contacts_) {
    if (contact.self) continue;
    seeds = seeds || contact.seed;
    synced = synced || contact.synced;
    if (contact.seed && !contact.tried) return false;
  }
  return synced || !seeds;
}

MonoTime Joiner::next() const {
  MonoTime next = kNever;
  if (shared_.table.all().size() > shared_.table.live()) next = reconnect_at_;
  if (!missing_.empty()) next = std::min(next, greet_missing_at_);
  for (const auto& contact : contacts_) next = std::min(next, contact.next_at);
  return next;
}

void Joiner::shift(Nanos by) {
  for (auto& contact : contacts_) {
    if (contact.next_at != kNever) contact.next_at += by;
  }
}

std::vector<std::string> Joiner::unanswered() const {
  std::vector<std::string> endpoints;
  for (const auto& contact : contacts_) {
    if (!contact.self && contact.id.is_zero()) endpoints.push_back(contact.endpoint);
  }
  for (const auto& [endpoint, at] : dialled_) endpoints.push_back(endpoint);
  return endpoints;
}

std::vector<std::string> Joiner::silent_seeds() const {
  std::vector<std::string> endpoints;
  for (const auto& contact : contacts_) {
    if (contact.seed && !contact.self && contact.id.is_zero()) endpoints.push_back(contact.endpoint);
  }
  return endpoints;
}

void Joiner::stop() {
  contacts_.clear();
  reconnect_at_ = kNever;
}

}  // namespace headrace
