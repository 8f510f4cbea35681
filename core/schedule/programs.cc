#include "core/schedule/programs.h"

#include <algorithm>

namespace headrace::schedule {
namespace {

constexpr std::string_view kArguments = " #";

bool share_a_name(const ProgramIdentity& one, const ProgramIdentity& other) {
  return std::ranges::find_first_of(one.names, other.names) != one.names.end();
}

std::string topic_of(const ScheduleDefinition& definition) {
  const auto spec = to_spec(definition);
  return spec.job ? spec.job->topic : spec.event ? spec.event->topic : std::string();
}

std::string_view arguments_of(std::string_view source) {
  return source.substr(std::min(source.rfind(kArguments), source.size()));
}

}  // namespace

std::string_view program_file(std::string_view source) {
  source = source.substr(0, source.rfind(kArguments));
  return source.substr(source.rfind('/') + 1);
}

bool has_same_times(const ScheduleDefinition& one, const ScheduleDefinition& other) {
  return one.when == other.when && one.tz == other.tz;
}

bool is_of_task(const Record& record) {
  const auto job = record.program.handler != 0 ? to_spec(record.definition).job : std::nullopt;
  return job && std::ranges::any_of(job->tags,
                                    [](const std::string& tag) { return tag.starts_with("app:"); });
}

bool belongs_to_other_program(const Record& record, const call::ChangeSchedule& call,
                              bool is_declared) {
  const ProgramIdentity &first = record.program, &second = call.program;
  if (record.ended || record.declarer.kind != DeclaredBy::kProgram ||
      call.by.kind != DeclaredBy::kProgram || first.names.empty() || second.names.empty() ||
      share_a_name(first, second)) {
    return false;
  }
  // A program whose file was renamed has its earlier store or its earlier code.
  const bool has_same_code = first.handler != 0 && first.handler == second.handler;
  if (!is_declared && (record.declarer.node == call.by.node || has_same_code)) return false;
  return (first.handler != 0 && second.handler != 0) ||
         topic_of(record.definition) != topic_of(call.definition);
}

bool may_be_renamed(const Record& older, const Record& newer) {
  if (older.ended || older.declarer.kind != DeclaredBy::kProgram ||
      older.credential != newer.credential || older.tenant != newer.tenant) {
    return false;
  }
  const bool is_same_program =
      older.program.names.empty()
          ? program_file(older.declarer.source) == program_file(newer.declarer.source)
          : share_a_name(older.program, newer.program);
  if (!is_same_program) return false;
  if (!has_same_times(older.definition, newer.definition) &&
      arguments_of(older.declarer.source) != arguments_of(newer.declarer.source)) {
    return false;
  }
  if (older.program.handler != 0 && newer.program.handler != 0) return !is_of_task(older);
  return older.definition.item == newer.definition.item;
}

}  // namespace headrace::schedule
