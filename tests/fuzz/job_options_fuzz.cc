// The options of a job, as lines of NAME=TEXT, as a record, or as the field that holds them by name.
// What is accepted must read back as the same options.
#include "core/base/check.h"
#include "core/call/fields.h"
#include "core/call/job/job_options.h"
#include "core/call/job/new_job.h"
#include "core/value/value_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace;
  const BytesView input(reinterpret_cast<const char*>(data), size);

  JobExtras extras;
  decode_options(input, extras);
  HEADRACE_CHECK(check_options(extras));

  JobSpec spec;
  spec.topic = "work";
  const auto offer = [&](std::string_view key, const Value& value) {
    JobSpec changed = spec;
    if (set_option(changed, key, value)) spec = std::move(changed);
  };
  for (const Param& option : decode_params(input).value_or(ParamSet{}))
    offer(option.name, option.value);
  for (auto rest = input; !rest.empty();) {
    const auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    if (const auto equals = line.find('='); equals != BytesView::npos)
      offer(line.substr(0, equals), std::string(line.substr(equals + 1)));
  }

  auto job = to_new_job(JobSpec(spec));
  if (!job) return 0;
  const ParamSet given = given_options(spec);
  JobSpec again;
  for (const Param& option : given) HEADRACE_CHECK(set_option(again, option.name, option.value));
  HEADRACE_CHECK(given_options(again) == given);

  if (!job->id) job->id = JobId::from_halves(1, 2);
  const Bytes sent = call::to_bytes(*job);
  NewJob received;
  HEADRACE_CHECK(call::from_bytes(sent, received));
  HEADRACE_CHECK(call::to_bytes(received) == sent);
  return 0;
}
