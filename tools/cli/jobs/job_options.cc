#include "tools/cli/jobs/job_options.h"

#include "core/call/job/job_options.h"
#include "headrace/topic.h"
#include "tools/cli/inputs.h"

namespace headrace::cli {
namespace {

bool is_among(const JobOption& option, JobFlags which) {
  // A schedule declares --header itself, because the flag also applies to its event.
  return which == JobFlags::kAll || (option.in_schedules && option.type != JobOptionType::kHeaders);
}

Value flag_value(const Options& options, const JobOption& option) {
  if (option.type != JobOptionType::kTexts) return options.text(option.flag());
  const auto texts = options.all(option.flag());
  return Value::Array(texts.begin(), texts.end());
}

}  // namespace

std::vector<std::string> job_flags(JobFlags which) {
  std::vector<std::string> flags;
  for (const auto& option : job_options()) {
    if (is_among(option, which)) flags.push_back(option.flag());
  }
  return flags;
}

void declare_job_flags(Options& options, JobFlags which) {
  for (const auto& option : job_options()) {
    if (!is_among(option, which)) continue;
    const std::string flag = option.flag(), help(option.help);
    std::string placeholder(option.placeholder);
    // The job of a schedule cannot have a fixed time.
    if (option.type == JobOptionType::kDurationOrTime && which == JobFlags::kAll) {
      placeholder += "|TIME";
    }
    if (option.type == JobOptionType::kHeaders) {
      options.group("Job options")((flag + ",H").c_str(), texts_value(placeholder.c_str()),
                                   help.c_str());
    } else if (option.type == JobOptionType::kTexts) {
      options.group("Job options")(flag.c_str(), texts_value(placeholder.c_str()), help.c_str());
    } else {
      options.group("Job options")(flag.c_str(), text_value(placeholder.c_str()), help.c_str());
    }
  }
}

Result<JobSpec> read_job(const Options& options, const std::optional<std::string>& topic,
                         const Arguments& parameters) {
  JobSpec spec;
  spec.topic = topic.value_or("");
  if (const auto good = topic ? Topic::check(*topic) : Result<void>{}; !good)
    return fail(good.error());
  auto params = parse_params(parameters);
  if (!params) return fail(params.error());
  spec.params = std::move(*params);
  auto headers = parse_headers(options.all("header"));
  if (!headers) return fail(headers.error());
  spec.headers = std::move(*headers);
  for (const auto& option : job_options()) {
    if (!options.has(option.flag()) || option.type == JobOptionType::kHeaders) continue;
    const auto good = read_option(option, flag_value(options, option), ZeroLimit::kRefused, spec);
    if (!good) {
      return fail(Code::kInvalid, "option --" + option.flag() + ": " + good.error().message);
    }
  }
  return spec;
}

}  // namespace headrace::cli
