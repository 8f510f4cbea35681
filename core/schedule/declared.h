// Declared: the schedules that programs and files of running nodes declare, by name_hash(). Each
// node has its own in its advert, so a declaration ends with its process, and nothing is written
// for that. Every node has one, with a store or not. One thread.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/call/calls.h"

namespace headrace::schedule {

// A program that has started takes a moment to declare, and its advert another to get around.
inline constexpr Millis kDeclaredWithin{3'000};

class Declared final {
 public:
  struct Own {
    using Names = std::map<std::uint64_t, std::uint64_t>;  // to the hash of the declarer's source
    Names declared, removed;                               // the last: until it resumes them
  };

  // `own` belongs to the process, which may have several Peers one after the other. Null: none yet.
  Declared(NodeId self, std::shared_ptr<Own> own)
      : self_(self), own_(own ? std::move(own) : std::make_shared<Own>()) {}

  // A call of this node's program; fills in what is known here. Whether advert() has changed.
  bool follow(call::ChangeSchedule& call);
  Bytes advert() const;
  void set(const NodeId& node, BytesView advert);

  bool at(const NodeId& node, std::uint64_t name) const;
  // One that does; zero: none.
  NodeId by_whom(std::uint64_t name, const NodeId& but = {}) const;
  bool anywhere(std::uint64_t name) const { return !by_whom(name).is_zero(); }

 private:
  const NodeId self_;
  const std::shared_ptr<Own> own_;
  std::map<NodeId, std::vector<std::uint64_t>> others_;  // ascending
};

}  // namespace headrace::schedule
