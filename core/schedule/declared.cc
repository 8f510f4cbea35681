#include "core/schedule/declared.h"

#include "core/schedule/firing.h"
#include "headrace/endian.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/schedules.h"

namespace headrace::schedule {
namespace {

// A schedule that a program sets later, or among more than these, is data and not part of its code.
constexpr std::chrono::seconds kRenamesWithin{60};
constexpr std::size_t kRenamesAmong = 256;
constexpr std::size_t kHashBytes = sizeof(std::uint64_t);

void append_hash(Bytes& bytes, std::uint64_t hash) {
  bytes.resize(bytes.size() + kHashBytes);
  store_big_endian(bytes.data() + bytes.size() - kHashBytes, hash);
}

std::uint64_t take_hash(BytesView& bytes) {
  if (bytes.size() < kHashBytes) return 0;
  return load_big_endian<std::uint64_t>(std::exchange(bytes, bytes.substr(kHashBytes)).data());
}

}  // namespace

std::uint64_t definition_hash(ScheduleDefinition definition) {
  if (definition.tz.empty()) definition.tz = "UTC";  // The record stores it this way.
  return name_hash(call::to_bytes(std::move(definition)));
}

bool Declared::follow(call::ChangeSchedule& call, Nanos since_start) {
  using How = call::ChangeSchedule::How;
  auto& [declared, removed, declarations, pruner] = *own_;
  const auto before = declared.size();
  const auto name = name_hash(call.name);
  if (call.how == How::kSet) {
    removed.erase(name);
    call.may_rename = call.by.kind == DeclaredBy::kProgram && !call.program.names.empty() &&
                      since_start < kRenamesWithin && before < kRenamesAmong;
    if (call.may_rename) {
      call.keep.clear();
      for (const auto& one : declared) call.keep.push_back(one.first);
    }
    const bool fits = before < limits::kSettings || declared.contains(name);
    if (call.by.kind != DeclaredBy::kPerson && fits) return declare(call, name);
    declared.erase(name);
    declarations.erase(name);
  } else if (call.how == How::kRemove) {
    if (removed.size() >= limits::kEndedSchedules)
      declarations.erase(removed.extract(removed.begin()).key());
    removed.insert(declared.extract(name));
  } else if (call.how == How::kResume && before < limits::kSettings) {
    declared.insert(removed.extract(name));
  } else if (call.how == How::kPrune) {
    prune(call);
  }
  return declared.size() != before;
}

void Declared::undo(std::uint64_t name) {
  if (own_->removed.contains(name)) {
    own_->declared.insert(own_->removed.extract(name));
  } else {
    own_->declared.erase(name);
    own_->declarations.erase(name);
  }
}

bool Declared::declare(const call::ChangeSchedule& call, std::uint64_t name) {
  const Hashes before = own_hashes(name), hashes{definition_hash(call.definition), call.handler};
  const bool is_new = own_->declared.insert_or_assign(name, name_hash(call.by.source)).second;
  own_->declarations[name] = {call.name, call.by, call.definition, hashes, call.program};
  for (const auto& other : others_) {
    if (const auto theirs = find(other.first, name)) compare_handlers(other.first, name, *theirs);
  }
  return is_new || before.definition != hashes.definition || before.handler != hashes.handler;
}

void Declared::prune(call::ChangeSchedule& call) {
  const auto source = name_hash(call.by.source);
  std::erase_if(own_->declared, [&](const auto& one) {
    const bool dropped = call.by.kind == DeclaredBy::kFile && one.second == source &&
                         !std::ranges::binary_search(call.keep, one.first);
    if (dropped) own_->declarations.erase(one.first);
    return dropped;
  });
  own_->pruner = call.by;
  call.keep.clear();
  for (const auto& one : own_->declared) call.keep.push_back(one.first);
}

Declared::Hashes Declared::own_hashes(std::uint64_t name) const {
  const auto found = own_->declarations.find(name);
  return found != own_->declarations.end() ? found->second.hashes : Hashes{};
}

Bytes Declared::advert() const {
  Bytes bytes;
  for (const auto& one : own_->declared) append_hash(bytes, one.first);
  return bytes;
}

Bytes Declared::advert_hashes() const {
  Bytes bytes;
  for (const auto& one : own_->declared) {
    const auto hashes = own_hashes(one.first);
    append_hash(bytes, hashes.definition);
    append_hash(bytes, hashes.handler);
  }
  return bytes;
}

void Declared::set(const NodeId& node, BytesView advert, BytesView hashes) {
  others_.erase(node);
  Other other;
  while (advert.size() >= kHashBytes) {
    other.names.push_back(take_hash(advert));
    other.hashes.push_back({take_hash(hashes), take_hash(hashes)});
    compare_handlers(node, other.names.back(), other.hashes.back());
  }
  if (!other.names.empty() && std::ranges::is_sorted(other.names)) others_[node] = std::move(other);
}

void Declared::compare_handlers(const NodeId& node, std::uint64_t name, const Hashes& theirs) {
  const auto ours = theirs.handler != 0 ? find(self_, name) : std::nullopt;
  if (!ours || ours->handler == 0 || ours->handler == theirs.handler) return;
  if (reported_.size() >= 2 * limits::kSettings) reported_.clear();
  if (reported_.emplace(name, theirs.handler).second)
    clashes_.push_back({own_->declarations.at(name).name, node});
}

std::optional<Declared::Hashes> Declared::find(const NodeId& node, std::uint64_t name) const {
  if (node == self_)
    return own_->declared.contains(name) ? std::optional(own_hashes(name)) : std::nullopt;
  const auto other = others_.find(node);
  if (other == others_.end()) return {};
  const auto& [names, hashes] = other->second;
  const auto found = std::ranges::lower_bound(names, name);
  if (found == names.end() || *found != name) return {};
  return hashes[static_cast<std::size_t>(found - names.begin())];
}

NodeId Declared::by_whom(std::uint64_t name, const NodeId& but) const {
  if (but != self_ && at(self_, name)) return self_;
  for (const auto& other : others_) {
    if (other.first != but && at(other.first, name)) return other.first;
  }
  return {};
}

bool Declared::is_outdated(const NodeId& node, std::uint64_t name, std::uint64_t definition,
                           const Declarer& declarer) const {
  if (declarer.kind == DeclaredBy::kPerson) return false;
  if (declarer.node == node) return declarer.source == kSomeSource;
  const auto wanted = find(node, name);
  if (!wanted || wanted->definition == definition) return false;
  const auto upholds = [&](const NodeId& one) {
    const auto hashes = find(one, name);
    return hashes && hashes->definition == definition;
  };
  return !upholds(self_) &&
         std::ranges::none_of(others_, [&](const auto& other) { return upholds(other.first); });
}

}  // namespace headrace::schedule
