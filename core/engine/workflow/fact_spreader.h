// FactSpreader: takes facts about workflows to the other owners, and deletes the obsolete facts.
//
// An owner spreads a fact that it has declared, that has ended one of its jobs, or that nobody has
// deleted for a while. All online owners are told, so that a returning owner can ask any of them.
// Only the owners that may have got jobs must confirm. Several owners may spread the same fact.
//
// Owned by the WorkflowService. One thread. One exchange at a time with each owner.
#pragma once

#include <map>
#include <set>

#include "core/engine/workflow/other_owners.h"
#include "core/job/owner/tables/fact_table.h"

namespace headrace {

class FactSpreader final {
 public:
  // The arguments must outlive the spreader.
  FactSpreader(Turn& turn, job::FactTable& facts, OtherOwners& owners, const OwnerCalls& calls)
      : turn_(turn), facts_(facts), owners_(owners), calls_(calls) {}

  call::ExchangeFacts::Reply answer(const call::ExchangeFacts& call);
  // With `asks`, this owner asks for all facts of the member.
  void on_member(const NodeId& member, bool asks);
  // An owner that leaves must give all its facts to its successor. Zero means that it stays.
  void set_successor(const NodeId& successor);
  bool awaits_lists() const;
  // Calls `then` once the owner has the facts that are being spread now, or cannot get them. This
  // includes the stops that are in force here, but are spread only after their release.
  void after_telling(const NodeId& owner, std::function<void(bool told)> then);
  // Adds the owners that have not confirmed the fact, which may include this owner.
  void find_unconfirmed(const FactKey& key, call::ConfirmStops::Reply& reply) const;

  void end_turn();  // Call before the journal ends its turn.
  MonoTime next_timer() const;
  bool is_idle() const;  // Whether all online owners have been told.

 private:
  struct Spread {
    std::uint64_t serial = 0;
    std::set<NodeId> partners{};  // As the other owners have reported them.
    std::string refused_kill{};
  };
  struct Recipient {
    std::uint64_t told = 0;               // It has the facts up to this serial.
    std::set<std::uint64_t> unapplied{};  // Among those.
    std::vector<FactKey> unreleased{};    // The stops whose release the waiter awaits.
    std::uint64_t polled = 0;             // The next question begins after this serial.
    std::vector<FactKey> obsolete{};
    std::optional<FactKey> list_after{};
    std::function<void(bool)> waiter{};
    std::uint64_t awaited = 0;
    CallSeries calls{};
    Millis pause{};
  };

  void take_new_facts();
  bool has_news(const Recipient& recipient) const {
    return by_serial_.upper_bound(recipient.told) != by_serial_.end();
  }
  void advance(const NodeId& owner, Recipient& recipient);
  void wake_waiter(Recipient& recipient, bool is_online) const;
  std::vector<std::uint64_t> choose_facts(Recipient& recipient) const;
  void exchange(const NodeId& owner, Recipient& recipient);
  void on_reply(Recipient& recipient, const std::vector<std::uint64_t>& serials,
                const call::ExchangeFacts::Reply& reply);
  void review();
  void erase(const FactKey& key);

  Turn& turn_;
  job::FactTable& facts_;
  OtherOwners& owners_;
  const OwnerCalls calls_;
  std::map<FactKey, Spread> spreads_;
  std::map<std::uint64_t, FactKey> by_serial_;
  std::uint64_t last_serial_ = 0;
  std::map<NodeId, Recipient> recipients_;
  const Recipient* successor_ = nullptr;
  FactKey reviewed_{};
  MonoTime advance_at_ = kNever, review_at_{};
};

}  // namespace headrace
