#include "core/job/owner/lifecycle/task_keys.h"

#include <utility>

#include "core/base/digest.h"
#include "core/base/utf8.h"
#include "core/call/workflow/item.h"
#include "core/value/value_codec.h"

namespace headrace::job {
namespace {

std::optional<std::string> text_of(const Value* value) {
  if (value == nullptr) return {};
  if (const auto* text = value->get_if<std::string>()) return *text;
  if (const auto* number = value->get_if<std::int64_t>()) return std::to_string(*number);
  if (const auto* number = value->get_if<std::uint64_t>()) return std::to_string(*number);
  return {};
}

// Gives the same key as bindings/python/headrace/_tasks/templates.py.
Result<std::string> fill(const KeyTemplate& key, const ParamSet& params) {
  if (key.pieces.empty()) return fail(Code::kInvalid, "which only the task itself can fill in");
  std::string filled;
  for (std::size_t i = 0; i < key.pieces.size(); ++i) {
    const std::string& piece = key.pieces[i];
    const auto text = i % 2 == 0 ? std::optional(piece) : text_of(params.lookup(piece));
    if (!text)
      return fail(Code::kInvalid, "but the job has no string or integer named " + shown(piece));
    filled += *text;
  }
  return filled.empty() || filled.size() > limits::kJobKeyBytes ? sha256_hex(filled) : filled;
}

// Why a job cannot get a key of its task.
struct Obstacle {
  std::string option, why;
  const KeyTemplate& key;
  bool own_key_helps = true;

  std::string text() const {
    return "its task declares " + option + "=" + shown(key.text) + ", " + why;
  }
};

// Fills in the keys that `extras` lacks.
std::optional<Obstacle> give_keys(JobExtras& extras, const TaskOptions& task, BytesView encoded,
                                  Level level, bool is_part) {
  const bool needs_unique = !task.unique.text.empty() && extras.unique.empty();
  if (needs_unique && is_part) {
    return Obstacle{"unique", "but only the last job of an added workflow can have a unique key",
                    task.unique, false};
  }
  const ParamSet params = decode_params(encoded).value_or(ParamSet{});
  if (!task.key.text.empty() && extras.key.empty()) {
    auto key = fill(task.key, params);
    if (!key) return Obstacle{"key", key.error().message, task.key};
    extras.key = std::move(*key);
    if (task.key_until == KeyUntil::kDone && level != Level::kMemory)
      extras.key_until = KeyUntil::kDone;
  }
  if (needs_unique) {
    auto unique = fill(task.unique, params);
    if (!unique) return Obstacle{"unique", unique.error().message, task.unique};
    extras.unique = std::move(*unique);
    extras.unique_until = task.unique_until;
    extras.unique_for = task.unique_for;
    extras.unique_after = task.unique_after;
  }
  return {};
}

Result<void> give_keys(NewJob& job, const TaskOptions& task) {
  const bool is_part = job.step->distance > 0 || job.step->returned;
  const auto until = job.extras->key_until;
  if (const auto obstacle = give_keys(job.extras.edit(), task, job.params, job.level, is_part)) {
    return fail(Code::kInvalid,
                "cannot add the job at " + shown(job.topic) + ": " + obstacle->text() +
                    (obstacle->own_key_helps ? "; pass the option " + obstacle->option : "") +
                    "; to ignore the task's options, add the tag " + std::string(kOwnOptionsTag));
  }
  if (job.extras->key_until != until && job.step->wait &&
      job.step->wait->mode != PartsMode::kOnError)
    return fail(parts_would_not_wait(job.topic));
  return check_new(job);
}

}  // namespace

const TaskOptions* task_with_more_keys(const TaskTable& tasks, std::string_view topic,
                                       const JobExtras& extras) {
  const TaskOptions* task = tasks.find(topic, extras.tags);
  if (task == nullptr) return nullptr;
  const bool needs_key = !task->key.text.empty() && extras.key.empty();
  return needs_key || (!task->unique.text.empty() && extras.unique.empty()) ? task : nullptr;
}

void apply_task_keys(AddRequest& add, const TaskTable& tasks) {
  if (std::exchange(add.has_task_keys, true) || !tasks.has_keys()) return;
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    NewJob& job = add.jobs[i];
    const TaskOptions* task = task_with_more_keys(tasks, job.topic, *job.extras);
    if (task == nullptr || job.extras->retry_of) continue;  // JobRetrier gives a copy its keys.
    if (auto given = give_keys(job, *task); !given) add.keyless.emplace(i, given.error());
  }
}

Result<JobExtras> late_keys_of(const Job& job, const TaskOptions& task) {
  const JobExtras& own = *job.extras;
  JobExtras keys{.queue = own.queue,
                 .key = own.key,
                 .unique = own.unique,
                 .unique_until = own.unique_until,
                 .unique_for = own.unique_for,
                 .key_until = own.key_until,
                 .unique_after = own.unique_after};
  const auto obstacle = give_keys(keys, task, job.params, job.level, !job.link->key.is_zero());
  if (!obstacle) return keys;
  return fail(Code::kInvalid, obstacle->text());
}

JobPtr with_late_keys(const Job& finished, const TaskTable& tasks) {
  const TaskOptions* task = task_with_more_keys(tasks, finished.topic, *finished.extras);
  if (task == nullptr || finished.wait || !finished.link->key.is_zero()) return nullptr;
  auto keys = late_keys_of(finished, *task);
  if (!keys) return nullptr;
  auto job = std::make_shared<Job>(finished);
  job->extended.edit().late_keys.edit() = std::move(*keys);
  job->use_late_keys();
  return job;
}

}  // namespace headrace::job
