// Who to say hello to: seeds and remembered peers until they answer and again when they are lost,
// dead members now and then, and whoever is heard of but not known. Never gives up on a seed.
// A lost store is also greeted after the table of members has dropped it, until it is retired.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/pinned_address.h"
#include "core/member/shared.h"

namespace headrace {

class Joiner final {
 public:
  // `owner`: empty if there is none.
  Joiner(Shared& shared, const std::vector<std::string>& seeds, const std::string& owner,
         const std::vector<std::string>& remembered);

  void start();
  void tick();

  // To an address that is not dialled anyway: of a member believed dead, or of a stranger. Limited
  // in rate.
  void hello(const std::string& endpoint, const MemberRecord* expected);
  // An answer to hello number `round` came from that member.
  void answered(std::uint64_t round, NodeId from);
  // Hello number `round` reached ourselves: that address is our own.
  void was_self(std::uint64_t round);
  // Hello number `round` was refused. Logs each reason once for each address that was given. At any
  // other address, a refusal is logged only if it comes from `member`, a node of this cluster.
  void refused(std::uint64_t round, const std::string& reason, NodeId member = {});
  std::string on_other_version(std::uint64_t round);  // See Membership.
  void synced(NodeId with);
  void lost(NodeId member);
  void look_for(NodeId node, const std::string& endpoint);

  bool awaits_first_answer() const;  // See Membership.

  // Who answered last there; zero: nobody did, or it is no address that was given.
  NodeId met_at(const std::string& endpoint) const;
  // A seed has answered, but its view is not here yet.
  bool waits_for_sync(NodeId member) const;
  // One of those, other than `except`.
  std::optional<NodeId> next_to_sync(NodeId except = {}) const;
  // See Membership::ready(); adverts apart.
  bool settled() const;

  MonoTime next() const;
  void shift(Nanos by);
  void stop();
  // Addresses that were greeted and gave no answer yet.
  std::vector<std::string> unanswered() const;
  // Seeds at which nobody has ever answered.
  std::vector<std::string> silent_seeds() const;

 private:
  struct Contact {
    std::string endpoint;
    bool seed = false;
    bool given = false;  // by the program: never given up
    bool self = false;
    NodeId id{};              // who answered last; zero before
    std::set<NodeId> stores{};  // If any were known at a remembered address, only they are greeted.
    std::uint64_t round = 0;  // of the hello under way
    unsigned attempts = 0;    // since it answered last
    bool tried = false;       // gave no answer in time once, or did answer and was synced
    bool synced = false;
    std::string failure{};      // Why the join fails, as last logged.
    MonoTime next_at = kNever;  // kNever while it is a live member
  };

  // Unless `to` is zero, any other node at the endpoint ignores the hello.
  std::uint64_t say_hello(const std::string& endpoint, const MemberRecord* expected,
                          NodeId to = {});
  void dial(Contact& contact);
  void log_failure(Contact& contact, LogCode code, const std::string& why);
  void reconnect();
  void greet_missing();

  Shared& shared_;
  std::uint64_t last_round_;
  std::vector<Contact> contacts_;
  std::map<std::string, MonoTime> dialled_;  // by hello(), lately
  MonoTime reconnect_at_ = kNever;
  MonoTime started_at_{};
  std::vector<PinnedAddress> missing_;  // In the order of their loss.
  std::size_t missing_greeted_ = 0;
  MonoTime greet_missing_at_{};
  std::string last_refusal_;  // As logged for an address that was not given.
};

}  // namespace headrace
