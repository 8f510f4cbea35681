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

Error without_key(const NewJob& job, const std::string& option, const KeyTemplate& key,
                  const std::string& why) {
  return {Code::kInvalid, "cannot add the job at " + shown(job.topic) + ": its task declares " +
                              option + "=" + shown(key.text) + ", " + why +
                              "; to ignore the task's options, add the tag " +
                              std::string(kOwnOptionsTag)};
}

Result<void> give_keys(NewJob& job, const TaskOptions& task) {
  const bool needs_key = !task.key.text.empty() && job.extras->key.empty();
  const bool needs_unique = !task.unique.text.empty() && job.extras->unique.empty();
  if (!needs_key && !needs_unique) return {};
  if (needs_unique && (job.step->distance > 0 || job.step->returned)) {
    return fail(without_key(job, "unique", task.unique,
                            "but only the last job of an added workflow can have a unique key"));
  }
  const ParamSet params = decode_params(job.params).value_or(ParamSet{});
  const auto filled = [&](const std::string& option, const KeyTemplate& key) {
    return fill(key, params).map_error([&](const Error& why) {
      return without_key(job, option, key, why.message + "; pass the option " + option);
    });
  };
  JobExtras& extras = job.extras.edit();
  if (needs_key) {
    auto key = filled("key", task.key);
    if (!key) return fail(key.error());
    extras.key = std::move(*key);
    if (task.key_until == KeyUntil::kDone && job.level != Level::kMemory) {
      if (job.step->wait && job.step->wait->mode != PartsMode::kOnError)
        return fail(parts_would_not_wait(job.topic));
      extras.key_until = KeyUntil::kDone;
    }
  }
  if (needs_unique) {
    auto unique = filled("unique", task.unique);
    if (!unique) return fail(unique.error());
    extras.unique = std::move(*unique);
    extras.unique_until = task.unique_until;
    extras.unique_for = task.unique_for;
    extras.unique_after = task.unique_after;
  }
  return check_new(job);
}

}  // namespace

void apply_task_keys(AddRequest& add, const TaskTable& tasks) {
  if (std::exchange(add.has_task_keys, true) || !tasks.has_keys()) return;
  for (std::size_t i = 0; i < add.jobs.size(); ++i) {
    NewJob& job = add.jobs[i];
    const TaskOptions* task = tasks.find(job.topic, job.extras->tags);
    if (task == nullptr || job.extras->retry_of) continue;  // A copy has the options of its job.
    if (auto given = give_keys(job, *task); !given) add.keyless.emplace(i, given.error());
  }
}

}  // namespace headrace::job
