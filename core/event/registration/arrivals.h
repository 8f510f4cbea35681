// Arrivals: how many events of each publisher are accounted for at one interest, because they have
// arrived or have been counted as missed. A publisher's tally shows the rest.
//
// Plain state, owned by Misses.
#pragma once

#include <cstdint>
#include <unordered_map>
#include <utility>

#include "headrace/ids.h"

namespace headrace {

class Arrivals final {
 public:
  Arrivals() = default;
  Arrivals(const Arrivals&) = delete;
  Arrivals& operator=(const Arrivals&) = delete;

  // Each registration of the interest may report the same event.
  void note(const NodeId& publisher, Incarnation life, std::uint64_t seq) {
    Account* account = account_of(publisher, life);
    if (account != nullptr && std::exchange(account->last_seq, seq) != seq) ++account->events;
  }
  // Returns the number of newly missed events. More events than the publisher has counted can have
  // arrived for other interests, before the publisher learned of this one.
  std::uint64_t compare(const NodeId& publisher, Incarnation life, std::uint64_t published,
                        bool is_exact) {
    Account* account = account_of(publisher, life);
    if (account == nullptr || (published < account->events && !is_exact)) return 0;
    const auto before = std::exchange(account->events, published);
    return published > before ? published - before : 0;
  }
  void forget(const NodeId& publisher) {
    last_ = nullptr;
    accounts_.erase(publisher);
  }

 private:
  struct Account {
    Incarnation life = 0;
    std::uint64_t events = 0;
    std::uint64_t last_seq = 0;
  };

  // Null for an earlier life.
  Account* account_of(const NodeId& publisher, Incarnation life) {
    if (last_ == nullptr || last_->first != publisher)
      last_ = &*accounts_.try_emplace(publisher).first;
    Account& account = last_->second;
    if (life > account.life) account = {life};
    return life == account.life ? &account : nullptr;
  }

  std::unordered_map<NodeId, Account> accounts_;
  std::pair<const NodeId, Account>* last_ = nullptr;
};

}  // namespace headrace
