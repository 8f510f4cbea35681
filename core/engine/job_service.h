// JobService: the calls about jobs that this store answers, and the messages of consumers.
#pragma once

#include <set>
#include <utility>

#include "core/engine/store_parts.h"
#include "core/router/add_parts.h"

namespace headrace {

class JobService final : public Service {
 public:
  using Service::Service;

  // `queues` comes from the shared records. Fails with kStore.
  Result<void> open(const Snapshot& store, job::QueueTablePtr queues);

  // Jobs can fail while the owner opens, before the Relay exists. Call this once the Relay does.
  void publish_alarms();

  void serve(Ticket ticket, call::AddJobs& call);
  void serve(Ticket ticket, call::AddPart& call);
  void serve(Ticket ticket, call::GetJob& call);
  void serve(Ticket ticket, call::FindJobs& call);
  void serve(Ticket ticket, call::WaitJob& call);
  void serve(Ticket ticket, call::ChangeJobs& call);
  // Answers the call, unless the call waits for a job that has not finished.
  void look_at(Ticket ticket, const JobId& id, bool payload = false);

  // Returns false if `kind` is not a message for an owner. Fails `in` if the message is malformed.
  bool receive(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in);
  void tick();
  void end_turn() { for_results_.end_turn(turn_); }

 private:
  void ended(const job::Job& job);
  void raise_alarm(const job::Job& job);
  void on_done(const NodeId& from, wire::Reader& in);
  // Returns a function that ends the hold and gives the completion back, or nothing without room.
  std::function<wire::JobDone()> hold(const NodeId& from, const wire::JobDone& done);
  void inquire_outputs(const NodeId& from, const wire::JobDone& done);
  void check_outputs(const NodeId& from, std::vector<JobId> ids, const wire::JobDone& done,
                     const job::InquiryPtr& inquiry);
  void refuse_outputs(const NodeId& from, wire::JobDone done, const Error& why);
  void on_fence(const NodeId& from, const job::Fence& fence);
  std::string queue_elsewhere(const JobFilter& filter) const;  // See FoundJobs.

  std::vector<Bytes> alarms_;  // EventRows that wait for the Relay to open.
  AddParts partial_adds_;
  ByteBudget for_results_;
  // The completions that wait for a lookup of their outputs, by worker and job number.
  std::set<std::pair<NodeId, std::uint64_t>> in_lookup_;
  std::size_t bytes_in_lookup_ = 0;
};

}  // namespace headrace
