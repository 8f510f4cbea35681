#include "core/call/workflow/item.h"

#include <algorithm>
#include <utility>

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "core/call/fields.h"
#include "core/call/job/content_digest.h"
#include "headrace/limits/durable.h"

namespace headrace {
namespace {

constexpr char kMapOfOneEntry = '\x81';
// Only an item has this mode, which stands for OnFailure::kStop.
constexpr PartsMode kStopMode{4};

PartsMode encoded_mode(OnFailure rule) {
  if (rule == OnFailure::kStop) return kStopMode;
  return rule == OnFailure::kRun ? PartsMode::kRun : PartsMode::kFail;
}

struct EncodedStep {
  std::uint32_t distance = 0;  // See WorkflowStep::distance.
  PartsMode mode = PartsMode::kFail;
  NewJob job{};

  void fields(auto& f) {
    f.number(distance, limits::kWorkflowJobs);
    f.number(mode, static_cast<std::uint64_t>(kStopMode)).one(job);
  }
};

Result<void> check_workflow_job(const NewJob& job, bool is_added_root) {
  if (job.level == Level::kMemory)
    return fail(Code::kInvalid,
                "a job of level memory is never stored, so it cannot wait for "
                "other jobs or be waited for");
  if (is_added_root || (!job.id && job.extras->unique.empty())) return {};
  return fail(Code::kInvalid,
              "`id` and `unique` are allowed only for the last job of a workflow, and not in a "
              "workflow that a job returns");
}

struct EarliestStart {
  Millis delay{};
  std::optional<WallTime> time{};
};

class WorkflowWriter final {
 public:
  WorkflowWriter(WorkflowOrigin origin, RootDigests digests) : origin_(origin), digests_(digests) {}

  // `parent` is the position of the parent's job, and 0 for the root itself.
  // NOLINTNEXTLINE(misc-no-recursion): the depth is limited.
  Result<void> write(Workflow& workflow, std::size_t parent, std::size_t level,
                     EarliestStart start) {
    if (level > limits::kWorkflowLevels)
      return workflow_too_large(std::to_string(limits::kWorkflowLevels) + " levels");
    const auto position = jobs_;
    if (workflow.delay < Millis{} || (workflow.not_before && workflow.delay != Millis{}))
      return fail(Code::kInvalid, "give the workflow a positive delay or not_before, not both");
    if (!workflow.parts.empty() && workflow.job.key_until == KeyUntil::kDone)
      return fail(parts_would_not_wait(workflow.job.topic));
    if (jobs_ == 0) has_more_jobs_ = !workflow.parts.empty() || workflow.on_error;
    start = {std::max(start.delay, workflow.delay), std::max(start.time, workflow.not_before)};
    auto good = write_job(workflow.job, parent, encoded_mode(workflow.on_failure), start);
    if (good && workflow.on_error)
      good = write_job(*workflow.on_error, position, PartsMode::kOnError, {});
    for (Workflow& part : workflow.parts) {
      if (good) good = write(part, position, level + 1, start);
    }
    return good;
  }

  std::size_t append_to(Bytes& items) {
    if (content_) {
      root_.job.extras.edit().content_digest = content_->finish();
      const Bytes root = call::to_bytes(root_);
      steps_.replace(0, root.size(), root);
    }
    wire::Writer(items).map(1).u64(static_cast<std::uint64_t>(origin_)).array(jobs_).raw(steps_);
    return jobs_;
  }

 private:
  Result<void> write_job(JobSpec& spec, std::size_t parent, PartsMode mode, EarliestStart start) {
    if (jobs_ == limits::kWorkflowJobs)
      return workflow_too_large(std::to_string(limits::kWorkflowJobs) + " jobs");
    topic_ = spec.topic;
    const auto id = spec.id;
    auto job = to_new_job(std::move(spec), id);
    const auto good = job.and_then([&](NewJob& one) {
      return check_workflow_job(one, jobs_ == 0 && origin_ == WorkflowOrigin::kAdded).and_then([&] {
        return hold_back(one, start.delay, start.time);
      });
    });
    if (!good) return fail("the job " + shown(topic_) + " of the workflow: ", good.error());
    if (jobs_ == 0) begin_digests(*job);
    EncodedStep step{static_cast<std::uint32_t>(jobs_++ - parent), mode, std::move(*job)};
    call::Put::whole(steps_, step);
    if (content_ && jobs_ > 1) content_->add_part(step.distance, step.job);
    if (content_ && jobs_ == 1) root_ = std::move(step);
    if (steps_.size() + kHeadBytes <= limits::kTransactionBytes) return {};
    return workflow_too_large(std::to_string(limits::kTransactionBytes >> 20) + " MiB");
  }

  void begin_digests(NewJob& root) {
    if (!digests_.request.empty()) root.extras.edit().request_digest = digests_.request;
    if (!digests_.of_content || (root.payload.empty() && !has_more_jobs_)) return;
    content_.emplace(root);
    root.extras.edit().content_digest.resize(Digest::kBytes);  // append_to() fills in these bytes.
  }

  static constexpr std::size_t kHeadBytes = 7;

  const WorkflowOrigin origin_;
  const RootDigests digests_;
  std::optional<ContentDigest> content_;
  EncodedStep root_;  // Only with `content_`.
  bool has_more_jobs_ = false;
  Bytes steps_;
  std::size_t jobs_ = 0;
  std::string topic_;
};

// Makes `step` the next part or the error handler of `parent`. Returns false if it cannot be that.
bool attach_step(WorkflowStep& step, WorkflowStep& parent) {
  if (parent.wait->mode == PartsMode::kOnError) return false;
  if (step.wait->mode != PartsMode::kOnError) {
    step.link.index = parent.wait->parts++;
    return true;
  }
  step.wait->parts = 1;
  return !std::exchange(parent.has_error_handler, true);
}

}  // namespace

tl::unexpected<Error> workflow_too_large(const std::string& limit) {
  return fail(Code::kInvalid, Reason::kCommitTooLarge,
              "the workflow is too large: the limit is " + limit +
                  "; let some of its jobs return the rest as workflows");
}

Error parts_would_not_wait(std::string_view parent) {
  return {Code::kInvalid,
          "key_until=done cannot order the parts of " + shown(parent) +
              ", because they would start at once, without its key; to run workflows one after "
              "the other, add a job with key and key_until=done whose task or handler returns the "
              "workflow; to order only this job, pass key_until=returned"};
}

Result<std::size_t> append_workflow(Bytes& items, Workflow workflow, WorkflowOrigin origin,
                                    RootDigests digests) {
  WorkflowWriter writer(origin, digests);
  return writer.write(workflow, 0, 1, {}).map([&] { return writer.append_to(items); });
}

std::optional<OnFailure> parse_on_failure(std::string_view word) {
  if (word == "fail") return OnFailure::kFail;
  if (word == "run") return OnFailure::kRun;
  return word == "stop" ? std::optional(OnFailure::kStop) : std::nullopt;
}

bool is_workflow_item(BytesView item) { return item.starts_with(kMapOfOneEntry); }

bool has_workflow(BytesView items) {
  for (wire::Reader in(items); in.ok() && !in.at_end(); in.skip()) {
    if (is_workflow_item(in.rest())) return true;
  }
  return false;
}

Result<void> read_workflow(BytesView item, std::vector<NewJob>& jobs) {
  wire::Reader in(item);
  in.map(1);
  const bool returned = in.u64(1) == static_cast<std::uint64_t>(WorkflowOrigin::kReturned);
  const auto first = jobs.size(), count = in.array(limits::kWorkflowJobs);
  if (count == 0) in.fail();
  if (first == 0) jobs.reserve(count);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    EncodedStep read;
    call::Get::whole(in, read);
    if (read.job.id == JobId{}) read.job.id.reset();
    if (auto good = check_workflow_job(read.job, i == 0 && !returned); !good) return good;
    WorkflowStep& step = read.job.step.edit();
    step.stops_on_failure = read.mode == kStopMode;
    step.wait =
        PartsWait{.mode = step.stops_on_failure ? PartsMode::kFail : read.mode, .waits = true};
    step.distance = read.distance;
    step.returned = returned && i == 0;
    const bool fits = i == 0 ? read.distance == 0 && read.mode != PartsMode::kOnError
                             : read.distance > 0 && read.distance <= i &&
                                   attach_step(step, jobs[first + i - read.distance].step.edit());
    if (!fits || read.mode == PartsMode::kTakeOver) in.fail();
    jobs.push_back(std::move(read.job));
  }
  if (!in.ok()) return fail(Code::kInvalid, "the workflow is malformed or has too many jobs");
  for (auto i = first; i < jobs.size(); ++i) {
    if (WorkflowStep& step = jobs[i].step.edit(); step.wait->parts == 0) {
      step.wait.reset();
      step.stops_on_failure = false;
    }
  }
  return {};
}

}  // namespace headrace
