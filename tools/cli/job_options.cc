#include "tools/cli/job_options.h"

#include "core/queue/option_value.h"
#include "headrace/limits/jobs.h"
#include "headrace/topic.h"
#include "tools/cli/inputs.h"

namespace headrace::cli {
namespace {

Result<void> read_extras(const Options& options, JobSpec& spec) {
  spec.queue = options.text_or_empty("queue");
  spec.key = options.text_or_empty("key");
  spec.unique = options.text_or_empty("unique");
  spec.title = options.text_or_empty("title");
  spec.tags = options.all("tag");
  const bool at_time = options.text_or_empty("expires").find(':') != std::string::npos;
  for (const auto& [name, time] :
       {std::pair{"not-before", &spec.not_before}, {at_time ? "expires" : "", &spec.expires}}) {
    if (!options.has(name)) continue;
    const auto given = parse_rfc3339(options.text(name));
    if (!given)
      return fail(Code::kInvalid, std::string("option --") + name + ": " + given.error().message);
    *time = *given;
  }
  for (const auto& [name, span] : {std::pair{"delay", &spec.delay},
                                   {at_time ? "" : "expires", &spec.expires_in},
                                   {"unique-for", &spec.unique_for},
                                   {"time-limit", &spec.time_limit},
                                   {"soft-time-limit", &spec.soft_time_limit}}) {
    const auto given = options.duration(name);
    if (!given) return fail(given.error());
    *span = *given;
    if (*span == Millis{} && options.has(name) && span != &spec.delay) {
      return fail(Code::kInvalid, std::string("option --") + name + ": give more than 0");
    }
  }
  if (!options.has("unique-until")) return {};
  return parse_unique_until(options.text("unique-until")).map([&](UniqueUntil until) {
    spec.unique_until = until;
  });
}

}  // namespace

Result<JobSpec> read_job(const Options& options, const std::string& topic,
                         const Arguments& parameters) {
  JobSpec spec;
  spec.topic = topic;
  if (const auto good = Topic::check(spec.topic); !good) return fail(good.error());
  auto params = parse_params(parameters);
  if (!params) return fail(params.error());
  spec.params = std::move(*params);
  const auto priority = options.number("priority", 0, 9);
  if (!priority) return fail(priority.error());
  spec.priority = static_cast<int>(*priority);
  const Value written(
      options.text("max-attempts").substr(options.text("max-attempts").starts_with('+') ? 1 : 0));
  job::OptionValue attempts(written);
  spec.max_attempts = static_cast<unsigned>(
      std::min<std::uint64_t>(attempts.limit(1, limits::kAttempts), kUnlimited));
  if (!attempts.fault().empty())
    return fail(Code::kInvalid, "option --max-attempts: " + attempts.fault());
  spec.fixed_priority = options.given("priority");
  spec.fixed_attempts = options.given("max-attempts");
  if (auto read = read_extras(options, spec); !read) return fail(read.error());
  const auto level = options.has("level") ? parse_level(options.text("level")) : spec.level;
  if (!level) return fail(level.error());
  spec.level = *level;
  if (options.has("id")) {
    const auto id = JobId::parse(options.text("id"));
    if (!id) return fail(Code::kInvalid, "option --id: " + id.error().message);
    spec.id = *id;
  }
  return spec;
}

}  // namespace headrace::cli
