#include "core/schedule/declared.h"

#include "core/schedule/firing.h"
#include "headrace/endian.h"

namespace headrace::schedule {

bool Declared::follow(call::ChangeSchedule& call) {
  using How = call::ChangeSchedule::How;
  auto& [declared, removed] = *own_;
  const auto before = declared.size();
  const auto name = name_hash(call.name), source = name_hash(call.by.source);
  if (call.how == How::kSet) {
    removed.erase(name);
    if (call.by.kind == DeclaredBy::kPerson) declared.erase(name);
    if (call.by.kind != DeclaredBy::kPerson && before < limits::kSettings) declared[name] = source;
  } else if (call.how == How::kRemove) {
    if (removed.size() >= limits::kEndedSchedules) removed.erase(removed.begin());
    removed.insert(declared.extract(name));
  } else if (call.how == How::kResume && before < limits::kSettings) {
    declared.insert(removed.extract(name));
  } else if (call.how == How::kPrune) {
    std::erase_if(declared, [&](const auto& one) {
      return call.by.kind == DeclaredBy::kFile && one.second == source &&
             !std::ranges::binary_search(call.keep, one.first);
    });
    call.keep.clear();
    for (const auto& one : declared) call.keep.push_back(one.first);
  }
  return declared.size() != before;
}

Bytes Declared::advert() const {
  Bytes bytes(own_->declared.size() * sizeof(std::uint64_t), '\0');
  char* at = bytes.data();
  for (const auto& one : own_->declared)
    store_big_endian(std::exchange(at, at + sizeof one.first), one.first);
  return bytes;
}

void Declared::set(const NodeId& node, BytesView advert) {
  others_.erase(node);
  std::vector<std::uint64_t> names;
  for (; advert.size() >= sizeof(std::uint64_t); advert.remove_prefix(sizeof(std::uint64_t)))
    names.push_back(load_big_endian<std::uint64_t>(advert.data()));
  if (!names.empty() && std::ranges::is_sorted(names)) others_[node] = std::move(names);
}

bool Declared::at(const NodeId& node, std::uint64_t name) const {
  if (node == self_) return own_->declared.contains(name);
  const auto other = others_.find(node);
  return other != others_.end() && std::ranges::binary_search(other->second, name);
}

NodeId Declared::by_whom(std::uint64_t name, const NodeId& but) const {
  if (but != self_ && at(self_, name)) return self_;
  for (const auto& [node, names] : others_) {
    if (node != but && std::ranges::binary_search(names, name)) return node;
  }
  return {};
}

}  // namespace headrace::schedule
