#include "core/job/owner/views/workflow_view.h"

#include "core/base/text.h"
#include "core/call/fields.h"
#include "core/job_store/outcome_rows.h"
#include "headrace/workflow.h"

namespace headrace::job {
namespace {

std::string what_parent_awaits(const WorkflowTable::Parent& parent, std::uint32_t open) {
  if (open == 0) return "all of its parts have finished, and it goes on when its queue runs here";
  if (parent.mode == PartsMode::kOnError) return "it runs only if another job does not succeed";
  if (parent.mode == PartsMode::kTakeOver) return "it waits for the workflow that it has returned";
  if (parent.parts == 1) return "it waits for its part";
  return "it waits for " + std::to_string(open) + " of " + count_of(parent.parts, "part");
}

}  // namespace

void explain_parts(const WorkflowTable& table, JobInfo& info) {
  const auto* parent = info.parts ? table.find_parent(info.number) : nullptr;
  if (parent == nullptr || !parent->waits || info.state != JobState::kDelayed) return;
  const OutcomeSet& outcomes = table.find(parent->key)->outcomes;
  info.parts->succeeded = outcomes.succeeded();
  info.parts->unsuccessful = outcomes.unsuccessful();
  info.progress = {outcomes.finished(), parent->parts};
  info.why =
      what_parent_awaits(*parent, parent->parts - std::min(parent->parts, outcomes.finished()));
  if (const auto stuck = table.stuck_keys().find(parent->key); stuck != table.stuck_keys().end()) {
    info.why += "; it can never finish, because no owner has " + count_of(stuck->second, "part") +
                " any more: stop the workflow, and add it again";
  } else if (outcomes.unsuccessful() > 0 && parent->parts > 1 && info.workflow) {
    info.why += "; " + std::to_string(outcomes.unsuccessful()) +
                " did not succeed: headrace job list --everywhere --tag " +
                workflow_tag(*info.workflow) + " --state failed";
  }
}

void read_parts(Turn& turn, const WorkflowTable& table, const call::ReadParts& call,
                std::function<void(Turn& turn, Result<Bytes> page)> done) {
  const auto* parent = table.find_parent(call.number);
  if (parent == nullptr || (call.for_run && parent->mode == PartsMode::kTakeOver)) {
    return done(turn, fail(Code::kNotFound,
                           "the owner node keeps no outcomes for this job: the job has succeeded, "
                           "was retried or removed, or has moved to another node"));
  }
  const OutcomeSet& outcomes = table.find(parent->key)->outcomes;
  std::vector<std::uint32_t>
      indexes;  // One more than fits, which tells where the next page begins.
  if (!call.only_to_retry) {
    indexes = outcomes.list(call.from, limits::kPartsInPage + 1);
  } else if (parent->mode != PartsMode::kOnError) {
    indexes = outcomes.list_unsuccessful(call.from, limits::kPartsInPage + 1, call.with_retried);
  }
  turn.read([key = parent->key, total = parent->parts, indexes = std::move(indexes),
             done = std::move(done)](const Snapshot& snapshot) -> Continuation {
    OutcomeReader reader(snapshot, limits::kPartPageBytes);
    call::ReadParts::Page page{total};
    const auto wanted = std::span(indexes).first(std::min(indexes.size(), limits::kPartsInPage));
    const auto body = std::make_shared<Result<Bytes>>(
        reader.read(key, wanted, page.outcomes).map([&](std::size_t covered) {
          page.next = covered < indexes.size() ? indexes[covered] : total;
          return call::to_bytes(std::move(page));
        }));
    return [done, body, damage = reader.found_damage()](Turn& later) {
      if (damage || !*body) later.found_damage();
      done(later, std::move(*body));
    };
  });
}

}  // namespace headrace::job
