// Adverts: the versioned public statement of each node, opaque bytes here. Gossip says which
// version exists; who is behind pulls what has changed since its own, or the whole chunk by chunk,
// from the node itself or, when that does not answer, from any member. The answering side keeps
// nothing, so a slow reader costs nobody anything.
//
// All that others state takes at most limits::kAdvertsBytes here. What the dead have stated makes
// room for the living; an advert for which there is none is not taken, and that is noted.
#pragma once

#include <map>
#include <optional>

#include "core/member/held_advert.h"
#include "core/member/shared.h"

namespace headrace {

class Adverts final {
 public:
  explicit Adverts(Shared& shared) : shared_(shared) {}

  // This node's own.
  void set_own(std::uint64_t version, Bytes bytes);
  // Looks whether that member's is behind, and pulls it then. For every change of a member.
  void member_changed(const MemberRecord& member);
  // A new life: what the former one said is void.
  void forget(NodeId id);

  // While `member` is set, it is asked first for the adverts of members with several addresses. A
  // newcomer can take a second to find the right address, and knows that it reaches this member.
  void set_guide(const NodeId& member) { guide_ = member; }

  void on_get(NodeId from, const wire::AdvertGet& get);
  // The version that is complete with this message, if one is. It may be above the one that was
  // known to exist.
  std::optional<std::uint64_t> on_chunk(const MemberRecord& from, const wire::AdvertChunk& chunk);
  std::optional<std::uint64_t> on_edits(const MemberRecord& from, const wire::AdvertEdits& edits);

  BytesView bytes(NodeId id) const;
  std::uint64_t version(NodeId id) const;
  // No live member is ahead of what is here, but for those whose advert could not be had.
  bool complete() const;

  void tick();
  MonoTime next() const;
  void shift(Nanos by);
  void stop();

 private:
  struct Pull {
    MonoTime deadline{};
    unsigned tries = 0;
    NodeId asked;
    bool whole = false;         // the edits that came did not fit
    std::uint64_t version = 0;  // of the chunks below
    std::uint32_t chunks = 0;
    std::uint32_t next_chunk = 0;
    Bytes bytes;
  };
  using Pulls = std::map<NodeId, Pull>;

  void begin_waiting();
  // The node itself or somebody else, in turn.
  void ask(const MemberRecord& member, Pull& pull);
  void request(const MemberRecord& member, const MemberRecord& from, Pull& pull);
  // Which pull that answers, if any.
  Pulls::iterator answered(const MemberRecord& from, NodeId node, Incarnation incarnation);
  std::uint64_t finish(Pulls::iterator pull);
  bool make_room(NodeId node, std::size_t bytes);

  Shared& shared_;
  std::map<NodeId, HeldAdvert> held_;
  std::size_t memory_ = 0;              // of held_, the own one apart
  Pulls pulls_;                         // under way
  std::map<NodeId, unsigned> waiting_;  // of their turn; how often each was tried
  NodeId guide_;
  bool full_ = false;
};

}  // namespace headrace
