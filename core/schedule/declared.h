// Declared: the schedules that programs and files of running nodes declare, by name_hash(). Each
// node has its own in its advert, so a declaration ends with its process, and nothing is written
// for that. Every node has one, with a store or not. One thread.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "core/call/schedule_calls.h"

namespace headrace::schedule {

// A program that has started takes a moment to declare, and its advert another to get around.
inline constexpr Millis kDeclaredWithin{3'000};
// Of a declarer that is known from its advert alone, until it declares again.
inline constexpr const char* kSomeSource = "(not known)";

// Part of the protocol: all nodes must compute the same value.
std::uint64_t definition_hash(ScheduleDefinition definition);

class Declared final {
 public:
  // What an advert says about a declaration besides its name. Release 0.2 says neither.
  struct Hashes {
    std::uint64_t definition = 0;
    std::uint64_t handler = 0;  // 0: the program has named no handler
  };
  struct Declaration {
    std::string name{};
    Declarer by{};
    ScheduleDefinition definition{};
    Hashes hashes{};
  };
  struct Own {
    using Names = std::map<std::uint64_t, std::uint64_t>;  // to the hash of the declarer's source
    Names declared, removed;                               // the last: until it resumes them
    std::map<std::uint64_t, Declaration> declarations;     // of the names in those two
    std::optional<Declarer> pruner;  // has said that its declarations are complete
  };
  // A schedule for which another node has a different handler.
  struct Clash {
    std::string name;
    NodeId node;
  };

  // `own` belongs to the process, which may have several Peers one after the other. Null: none yet.
  Declared(NodeId self, std::shared_ptr<Own> own)
      : self_(self), own_(own ? std::move(own) : std::make_shared<Own>()) {}

  // A call of this node's program; fills in what is known here. Whether the advert has changed.
  bool follow(call::ChangeSchedule& call);
  const Own& own() const { return *own_; }

  // The two parts of an advert: the names, and the Hashes of each name.
  Bytes advert() const;
  Bytes advert_hashes() const;
  void set(const NodeId& node, BytesView advert, BytesView hashes = {});

  bool at(const NodeId& node, std::uint64_t name) const { return find(node, name).has_value(); }
  // One that does; zero: none.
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
