#include "nodes/control/transaction.h"

#include <sodium.h>

#include "core/base/reason.h"
#include "core/call/event_row.h"
#include "headrace/jobs.h"
#include "headrace/limits/durable.h"
#include "headrace/outbox.h"

namespace headrace {

CallTarget::CallTarget() {
  HEADRACE_CHECK(sodium_init() >= 0);
  randombytes_buf(&first_event_, sizeof first_event_);
}

namespace control {

Result<call::Transact> to_call(const DurableEvent& event, const EventId& id) {
  call::Transact call{.level = event.level};
  return append_item(call.items, event, id).map([&] { return std::move(call); });
}

Result<Stored> to_stored(const Result<Answer>& answer, const EventId& id) {
  if (answer) {
    const auto& events = std::get<Committed>(*answer).events;
    if (events.size() == 1) return events.front();
    return fail(Code::kProtocol, "the node's answer does not match the request");
  }
  if (answer.error().code != Code::kOutcomeUnknown) return fail(answer.error());
  return fail(Code::kOutcomeUnknown, "event " + id.hex() +
                                         " may or may not have been stored; publish it again with "
                                         "the same id, which creates no duplicate (" +
                                         answer.error().message + ")");
}

Result<Stored> publish_durable(CallTarget& target, const DurableEvent& event, Millis timeout) {
  const EventId id = target.id_of(event);
  return to_call(event, id).and_then([&](call::Transact call) {
    return to_stored(target.ask(std::move(call), target.deadline_for(timeout)), id);
  });
}

Result<WorkflowCall> to_call(Workflow workflow, BytesView request_digest) {
  WorkflowCall made{{.repeat = workflow.job.id.has_value()}};
  if (!workflow.job.id) randombytes_buf(&workflow.job.id.emplace(), sizeof(JobId));
  made.root = *workflow.job.id;
  return append_workflow(made.call.items, std::move(workflow), WorkflowOrigin::kAdded,
                         {.request = request_digest, .of_content = made.call.repeat})
      .map([&](std::size_t) { return std::move(made); });
}

Result<JobHandle> to_root_handle(std::shared_ptr<CallTarget> target, const Result<Answer>& answer,
                                 const JobId& root) {
  if (answer) {
    const auto& jobs = std::get<Committed>(*answer).jobs;
    if (jobs.size() != 1)
      return fail(Code::kProtocol, "the node's answer does not match the request");
    return JobHandle(std::move(target), jobs.front(), Level::kDisk, jobs.front() != root);
  }
  if (answer.error().code != Code::kOutcomeUnknown) return fail(answer.error());
  return fail(Code::kOutcomeUnknown,
              "job " + root.hex() +
                  " and its workflow may or may not have been stored; add the workflow again with "
                  "that id, which creates no duplicate (" +
                  answer.error().message + ")");
}

Result<JobHandle> add_workflow(const std::shared_ptr<CallTarget>& target, Workflow workflow,
                               Deadline deadline) {
  auto made = to_call(std::move(workflow));
  if (!made) return fail(made.error());
  return to_root_handle(target, target->ask(std::move(made->call), deadline), made->root);
}

}  // namespace control

Result<JobHandle> Jobs::add_workflow(Workflow workflow, Millis timeout) {
  const auto target = lock_target();
  if (!target) return fail(Code::kClosed, "the node is closed");
  return control::add_workflow(target, std::move(workflow), target->deadline_for(timeout));
}

Result<Transaction> Transaction::begin(std::weak_ptr<CallTarget> target) {
  thread_local std::weak_ptr<const void> open;
  if (!open.expired()) {
    return fail(Code::kInvalid,
                "a transaction is open already in this thread, and transactions cannot be nested; "
                "use the open transaction");
  }
  Transaction begun(std::move(target));
  open = begun.open_ = std::make_shared<char>();
  return begun;
}

Result<std::shared_ptr<CallTarget>> Transaction::next_item() {
  auto target = target_.lock();
  if (ended_ || !target)
    return fail(Code::kClosed, ended_ ? "the transaction has ended" : "the node is closed");
  return good_.map([&] { return std::move(target); });
}

Result<void> Transaction::took(Result<void> item) {
  if (item && (++count_ > limits::kTransactionItems || items_.size() > limits::kTransactionBytes)) {
    item = fail(Code::kFull, Reason::kCommitTooLarge,
                "the transaction is too large: the limit is " +
                    std::to_string(limits::kTransactionItems) + " events and jobs, and " +
                    std::to_string(limits::kTransactionBytes >> 20) + " MiB in total");
  }
  return good_ = std::move(item);
}

Result<EventId> Transaction::publish(const DurableEvent& event) {
  const auto target = next_item();
  if (!target) return fail(target.error());
  const EventId id = (*target)->id_of(event);
  return took(append_item(items_, event, id)).map([&] { return id; });
}

Result<JobId> Transaction::add(JobSpec spec) { return control::add_to(*this, std::move(spec), {}); }

Result<JobId> control::add_to(Transaction& all, JobSpec spec, BytesView request_digest) {
  if (const auto target = all.next_item(); !target) return fail(target.error());
  all.repeat_ |= spec.id.has_value();
  const bool is_chosen = spec.id.has_value();
  if (!is_chosen) randombytes_buf(&spec.id.emplace(), sizeof(JobId));
  const JobId id = *spec.id;
  auto job = is_chosen ? to_new_job(std::move(spec)) : to_new_job(std::move(spec), id);
  if (job && job->level == Level::kMemory)
    job = fail(Code::kInvalid,
               "a job of level memory is never stored, so it can't be part of a transaction");
  if (job && !request_digest.empty()) job->extras.edit().request_digest = request_digest;
  return all.took(job.map([&](NewJob& good) { call::Put::whole(all.items_, good); })).map([&] {
    return id;
  });
}

Result<JobId> Transaction::add_workflow(Workflow workflow) {
  const auto target = next_item();
  if (!target) return fail(target.error());
  const auto made = control::to_call(std::move(workflow));
  const auto append = [&](const control::WorkflowCall& one) {
    repeat_ |= one.call.repeat;
    items_ += one.call.items;
  };
  return took(made.map(append)).map([&] { return made->root; });
}

Result<Committed> Transaction::commit(Millis timeout) {
  const auto target = target_.lock();
  return control::commit(*this, target ? target->deadline_for(timeout) : Deadline());
}

Result<Committed> control::commit(Transaction& all, Deadline deadline, bool keeps_unmatched) {
  all.ended_ = true;
  all.detach();
  if (!all.good_) return fail(all.good_.error());
  if (all.committed_ || all.items_.empty()) return all.committed_.value_or(Committed{});
  const auto target = all.target_.lock();
  if (!target) return fail(Code::kClosed, "the node is closed");
  call::Transact call{std::exchange(all.repeat_, true), Level::kDisk, all.items_};
  call.keeps_unmatched = keeps_unmatched;
  auto done = ask(*target, std::move(call), deadline);
  if (done) {
    all.committed_ = *done;
    Bytes().swap(all.items_);
  }
  return done;
}

}  // namespace headrace
