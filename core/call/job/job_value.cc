#include "core/call/job/job_value.h"

#include "core/call/job/job_option_types.h"
#include "core/call/job/job_options.h"

namespace headrace {
namespace {

template <typename T>
Value field_value(const T& value) {
  return value;
}

Value field_value(const std::string& text) { return text.empty() ? Value() : text; }
Value field_value(JobState state) { return to_string(state); }
Value field_value(Level level) { return to_string(level); }
Value field_value(const Headers& headers) { return option_types::plain_value(headers); }

Value field_value(const std::vector<std::string>& texts) {
  return Value::Array(texts.begin(), texts.end());
}

template <typename Tag>
Value field_value(const Id128<Tag>& id) {
  return id.hex();
}

Value field_value(const JobProgress& progress) {
  return {{"done", progress.done},
          {"total", progress.total},
          {"eta", progress.eta ? *progress.eta : Value()}};
}

Value field_value(const JobParts& parts) {
  return {
      {"total", parts.total}, {"succeeded", parts.succeeded}, {"unsuccessful", parts.unsuccessful}};
}
template <typename T>
Value field_value(const std::optional<T>& value) {
  return value ? field_value(*value) : Value();
}

Value field_value(const std::vector<JobDelivery>& deliveries) {
  Value::Array values;
  for (const JobDelivery& delivery : deliveries) {
    values.push_back({{"node", field_value(delivery.node)},
                      {"worker", field_value(delivery.worker)},
                      {"started", delivery.started},
                      {"ended", field_value(delivery.ended)},
                      {"outcome", to_string(delivery.outcome)},
                      {"error", field_value(delivery.error)},
                      {"counted", delivery.counted()}});
  }
  return values;
}

template <auto kMember>
Value member_value(const JobInfo& info) {
  return field_value(info.*kMember);
}

Value attempts_value(const JobInfo& info) {
  return info.max_attempts == kUnlimited ? Value() : info.max_attempts;
}

constexpr JobField kFieldsBeforeOptions[] = {
    {"id", member_value<&JobInfo::id>},
    {"topic", [](const JobInfo& info) { return Value(info.topic); }},
    {"queue", [](const JobInfo& info) { return Value(info.queue); }},
    {"state", member_value<&JobInfo::state>},
    {"level", member_value<&JobInfo::level>},
    {"priority", member_value<&JobInfo::priority>},
    {"attempt", member_value<&JobInfo::attempt>},
    {"max_attempts", attempts_value},
    {"deliveries", member_value<&JobInfo::deliveries>},
    {"owner", member_value<&JobInfo::owner>},
    {"consumer", member_value<&JobInfo::consumer>},
    {"added", member_value<&JobInfo::added>},
    {"not_before", member_value<&JobInfo::not_before>},
    {"started", member_value<&JobInfo::started>},
    {"finished", member_value<&JobInfo::finished>},
    {"result", member_value<&JobInfo::result>},
    {"error", member_value<&JobInfo::error>},
    {"errors", member_value<&JobInfo::errors>},
    {"traceback", member_value<&JobInfo::traceback>},
    {"params", member_value<&JobInfo::params>},
    {"kept", member_value<&JobInfo::kept>},
    {"payload_bytes", member_value<&JobInfo::payload_bytes>},
    {"added_by", member_value<&JobInfo::added_by>},
    {"by_client", member_value<&JobInfo::by_client>},
};

constexpr JobField kFieldsAfterOptions[] = {
    {"expires", member_value<&JobInfo::expires>},
    {"progress", member_value<&JobInfo::progress>},
    {"log", member_value<&JobInfo::log>},
    {"log_dropped", member_value<&JobInfo::log_dropped>},
    {"probation", member_value<&JobInfo::probation>},
    {"crashes", member_value<&JobInfo::crashes>},
    {"stopping", member_value<&JobInfo::stopping>},
    {"retry_of", member_value<&JobInfo::retry_of>},
    {"retried_as", member_value<&JobInfo::retried_as>},
    {"why", member_value<&JobInfo::why>},
    {"worker", member_value<&JobInfo::worker>},
    {"delivery_log", member_value<&JobInfo::delivery_log>},
    {"delivery_log_dropped", member_value<&JobInfo::delivery_log_dropped>},
    {"credential", member_value<&JobInfo::credential>},
    {"tenant", member_value<&JobInfo::tenant>},
    {"workflow", member_value<&JobInfo::workflow>},
    {"parent", member_value<&JobInfo::parent>},
    {"parts", member_value<&JobInfo::parts>},
    {"headers", member_value<&JobInfo::headers>},
    {"kill_at", member_value<&JobInfo::kill_at>},
    {"deadline", member_value<&JobInfo::deadline>},
};

std::vector<JobField> collect_job_fields() {
  std::vector<JobField> fields(std::begin(kFieldsBeforeOptions), std::end(kFieldsBeforeOptions));
  for (const auto& option : job_options()) {
    if (is_reported(option)) fields.push_back({option.name, nullptr, &option});
  }
  for (const auto& field : kFieldsAfterOptions) fields.push_back(field);
  return fields;
}

}  // namespace

Value JobField::of(const JobInfo& info) const {
  return option != nullptr ? reported_value(*option, info) : getter(info);
}

std::span<const JobField> job_fields() {
  // The list is never freed, because threads may still use it while the process exits.
  static const auto* const kFields = new std::vector<JobField>(collect_job_fields());
  return *kFields;
}

std::vector<Param> to_value(const JobInfo& info) {
  std::vector<Param> values;
  values.reserve(job_fields().size());
  for (const auto& field : job_fields())
    values.push_back({std::string(field.name), field.of(info)});
  return values;
}

}  // namespace headrace
