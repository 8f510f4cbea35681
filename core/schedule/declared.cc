#include "core/schedule/declared.h"

#include "core/schedule/firing.h"
#include "headrace/endian.h"

namespace headrace::schedule {

bool Declared::follow(call::ChangeSchedule& call) {
  using How = call::ChangeSchedule::How;
  const auto before = own_->size();
  const auto name = name_hash(call.name), source = name_hash(call.by.source);
  call.held = call.by.kind == DeclaredBy::kProgram && own_->contains(name);
  if (call.how == How::kSet && call.by.kind != DeclaredBy::kPerson) {
    if (before < limits::kSettings) (*own_)[name] = source;
  } else if (call.how == How::kSet || call.how == How::kRemove) {
    own_->erase(name);
  } else if (call.how == How::kPrune) {
    if (call.by.kind == DeclaredBy::kFile) {
      std::erase_if(*own_, [&](const auto& one) {
        return one.second == source && !std::ranges::binary_search(call.keep, one.first);
      });
    }
    call.keep.clear();
    for (const auto& one : *own_) call.keep.push_back(one.first);
  }
  return own_->size() != before;
}

Bytes Declared::advert() const {
  Bytes bytes(own_->size() * sizeof(std::uint64_t), '\0');
  char* at = bytes.data();
  for (const auto& one : *own_)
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
  if (node == self_) return own_->contains(name);
  const auto other = others_.find(node);
  return other != others_.end() && std::ranges::binary_search(other->second, name);
}

bool Declared::anywhere(std::uint64_t name, const NodeId& but) const {
  const auto has = [&](const auto& other) {
    return other.first != but && std::ranges::binary_search(other.second, name);
  };
  return (but != self_ && own_->contains(name)) || std::ranges::any_of(others_, has);
}

}  // namespace headrace::schedule
