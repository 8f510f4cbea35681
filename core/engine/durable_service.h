// DurableService: serves the calls about durable events, and keeps the Relay up to date.
#pragma once

#include <deque>

#include "core/engine/store_parts.h"

namespace headrace {

class DurableService final : public Service {
 public:
  using Service::Service;

  // Call after the owner has opened. Fails with kStore.
  Result<void> open(const Snapshot& store);

  void serve(Ticket ticket, call::Transact& call);
  void serve(Ticket ticket, call::Declare& call);
  void serve(Ticket ticket, call::ViewOutbox& call);
  void serve(Ticket ticket, call::ChangeOutbox& call);
  void make_change(Ticket ticket, const call::Declare& call);
  void make_change(Ticket ticket, const call::ChangeOutbox& call);

  // Once a turn, after the shared records.
  void end_turn();

 private:
  void commit(Ticket ticket, call::Transact& call, Result<Items> items, const job::Origin& from);
  void follow_durables(std::string_view prefix);
  void follow_durable(const std::string& name);
  void follow_conditions();
  void answer_declarations();

  // A new or changed registration. Its call is answered when the other stores have the record,
  // because they would route no events to a node that closes before that.
  struct Declaration {
    Ticket ticket;
    std::uint64_t counter;  // Of the record.
    MonoTime give_up_at;
  };
  std::deque<Declaration> declarations_;
  bool was_overdue_ = false;  // Freshness::overdue() at the end of the last turn.
};

}  // namespace headrace
