// Declared: the schedules that the programs and files of running nodes declare, by name_hash(). A
// node lists its declarations in its advert, so they end with its process, without any write. Every
// node has a Declared, with or without a store. One thread.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "core/call/schedule_calls.h"

namespace headrace::schedule {

// The time for a program that has started to declare its schedules, and for its advert to spread.
inline constexpr Millis kDeclaredWithin{3'000};
// The source of a declarer that is known only from its advert, until it declares again.
inline constexpr const char* kSomeSource = "(not known)";

// Part of the protocol: all nodes must compute the same value.
std::uint64_t definition_hash(ScheduleDefinition definition);

class Declared final {
 public:
  // What an advert says about a declaration besides its name.
  struct Hashes {
    std::uint64_t definition = 0;
    std::uint64_t handler = 0;  // 0: the program has named no handler
  };
  struct Declaration {
    std::string name{};
    Declarer by{};
    ScheduleDefinition definition{};
    Hashes hashes{};
    ProgramIdentity program{};
  };
  struct Own {
    using Names = std::map<std::uint64_t, std::uint64_t>;  // Name hash to the source's hash.
    Names declared, removed;  // A resume moves a name back from `removed` to `declared`.
    std::map<std::uint64_t, Declaration> declarations;  // For the names in both maps.
    std::optional<Declarer> pruner;  // The declarer that has called its declarations complete.
  };
  // A schedule for which another node has a different handler.
  struct Clash {
    std::string name;
    NodeId node;
  };

  // `own` belongs to the process, and outlives each of its successive Peers. Null means empty.
  Declared(NodeId self, std::shared_ptr<Own> own)
      : self_(self), own_(own ? std::move(own) : std::make_shared<Own>()) {}

  // Tracks and completes a call of this node's program. Returns whether the advert has changed.
  bool follow(call::ChangeSchedule& call, Nanos since_start);
  // Takes back what follow() has done for a call that a store has refused.
  void undo(std::uint64_t name);
  const Own& own() const { return *own_; }

  // The two parts of an advert: the names, and the Hashes of each name.
  Bytes advert() const;
  Bytes advert_hashes() const;
  void set(const NodeId& node, BytesView advert, BytesView hashes = {});

  bool at(const NodeId& node, std::uint64_t name) const { return find(node, name).has_value(); }
  // Returns a node other than `but` that declares the name, or zero.
  NodeId by_whom(std::uint64_t name, const NodeId& but = {}) const;
  bool anywhere(std::uint64_t name) const { return !by_whom(name).is_zero(); }

  // Whether `node` has to correct the record of a schedule, which has `definition` and `declarer`.
  // Either `node` declares another definition and no running node declares the recorded one, or
  // the record was left to `node` by a declarer that dropped it.
  bool is_outdated(const NodeId& node, std::uint64_t name, std::uint64_t definition,
                   const Declarer& declarer) const;

  // Each clash is returned once, however many instances the other program has.
  std::vector<Clash> take_clashes() { return std::exchange(clashes_, {}); }

 private:
  struct Other {
    std::vector<std::uint64_t> names;  // ascending
    std::vector<Hashes> hashes;        // one for each name
  };

  bool declare(const call::ChangeSchedule& call, std::uint64_t name);
  void prune(call::ChangeSchedule& call);
  Hashes own_hashes(std::uint64_t name) const;
  std::optional<Hashes> find(const NodeId& node, std::uint64_t name) const;
  void compare_handlers(const NodeId& node, std::uint64_t name, const Hashes& theirs);

  const NodeId self_;
  const std::shared_ptr<Own> own_;
  std::map<NodeId, Other> others_;
  std::vector<Clash> clashes_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> reported_;  // name and the other handler
};

}  // namespace headrace::schedule
