#include "headrace/schedules.h"

#include <sodium.h>

#include "core/schedule/firing.h"
#include "core/schedule/times.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"
#include "nodes/control/declarer.h"
#include "nodes/control/owners.h"
#include "nodes/threads/clock.h"
#include "nodes/zones/zones.h"

namespace headrace {
namespace {

using ScheduleChange = call::ChangeSchedule::How;

Result<ScheduleDefinition> checked(std::string_view name, ScheduleSpec spec) {
  return to_definition(std::move(spec)).and_then([&](ScheduleDefinition definition) {
    return schedule::Times::make(name, definition, runtime::given_zone)
        .and_then([&](const schedule::Times& times) -> Result<ScheduleDefinition> {
          // Times::make() accepts an ambiguous line, because a stored schedule may have one.
          if (!times.warning().empty())
            return fail(Code::kInvalid, "schedule " + std::string(name) + ": " + times.warning());
          definition.tz = times.zone();
          return std::move(definition);
        });
  });
}

Result<ScheduleAnswer> to_answer(const Bytes& body) {
  if (ScheduleAnswer answer; call::from_body(body, answer)) return answer;
  return fail(Code::kProtocol, "the node's answer cannot be read");
}

ScheduleInfo to_schedule(ScheduleRow row) {
  row.info.spec = to_spec(row.definition);
  row.info.spec.keep = row.info.declarer.kind == DeclaredBy::kPerson;
  return std::move(row.info);
}

Result<ScheduleInfo> the_schedule(ScheduleAnswer answer) {
  if (answer.rows.size() == 1) return to_schedule(std::move(answer.rows.front()));
  return fail(Code::kProtocol, "the node's answer does not match the request");
}

Result<ScheduleAnswer> change_schedule(const control::Line& ask, call::ChangeSchedule change,
                                       bool keep = false) {
  if (auto good =
          change.how == ScheduleChange::kPrune ? Result<void>{} : check_schedule_name(change.name);
      !good)
    return fail(good.error());
  if (change.by.kind != DeclaredBy::kFile) {
    const auto target = ask.target.lock();
    change.by = control::this_declarer(target && target->is_node() ? DeclaredBy::kProgram
                                                                   : DeclaredBy::kPerson);
    if (keep) change.by.kind = DeclaredBy::kPerson;
  }
  randombytes_buf(&change.change, sizeof change.change);
  return ask(std::move(change)).and_then(to_answer);
}

std::vector<std::string> the_ended(ScheduleAnswer answer) { return std::move(answer.ended); }

}  // namespace

Result<void> check_schedule(std::string_view name, const ScheduleSpec& spec) {
  return checked(name, spec).map([](const auto&) {});
}

Result<ScheduleInfo> Schedules::set(std::string name, ScheduleSpec spec, Millis timeout) {
  const bool keep = spec.keep;
  const auto handler = control::handler_hash(spec.handler);
  auto program = control::program_identity(spec);
  auto definition = checked(name, std::move(spec));
  if (!definition) return fail(definition.error());
  return change_schedule({target_, timeout},
                         {.name = std::move(name),
                          .definition = std::move(*definition),
                          .handler = handler,
                          .program = std::move(program)},
                         keep)
      .and_then(the_schedule);
}

Result<std::vector<std::string>> Schedules::prune(Millis timeout) {
  return change_schedule({target_, timeout}, {ScheduleChange::kPrune}).map(the_ended);
}

Result<std::vector<std::string>> Schedules::declare_file(
    const std::string& path, const std::map<std::string, ScheduleSpec>& specs, Millis timeout) {
  if (specs.size() > limits::kSettings / limits::kSettingsShare) {
    return fail(Code::kFull, path + " has " + std::to_string(specs.size()) +
                                 " schedules, but the limit for one node is " +
                                 std::to_string(limits::kSettings / limits::kSettingsShare));
  }
  const auto by = control::this_declarer(DeclaredBy::kFile, path);
  std::vector<call::ChangeSchedule> sets;
  call::ChangeSchedule prune{.how = ScheduleChange::kPrune, .by = by};
  for (const auto& [name, spec] : specs) {
    auto definition = checked(name, spec);
    if (!definition) return fail(definition.error());
    sets.push_back({.name = name, .by = by, .definition = std::move(*definition)});
    prune.keep.push_back(schedule::name_hash(name));
  }
  std::ranges::sort(prune.keep);
  for (auto& one : sets) {
    if (auto done = change_schedule({target_, timeout}, std::move(one)); !done)
      return fail(done.error());
  }
  return change_schedule({target_, timeout}, std::move(prune)).map(the_ended);
}

Result<ScheduleInfo> Schedules::suspend(std::string name, Millis timeout) {
  return change_schedule({target_, timeout}, {ScheduleChange::kSuspend, std::move(name)})
      .and_then(the_schedule);
}

Result<ScheduleInfo> Schedules::resume(std::string name, Millis timeout) {
  return change_schedule({target_, timeout}, {ScheduleChange::kResume, std::move(name)})
      .and_then(the_schedule);
}

// Only the node that fires the schedule knows how far the schedule has come.
Result<ScheduleInfo> Schedules::move(std::string name, const std::string& node, Millis timeout) {
  const control::Line ask{target_, timeout};
  const auto info = show(name, timeout);
  if (!info) return fail(info.error());
  const auto to = control::owner_named(ask, node);
  if (!to) return fail(to.error());
  return change_schedule(ask, {.how = ScheduleChange::kMove,
                               .name = std::move(name),
                               .at = info->fires_at,
                               .to = *to})
      .and_then(the_schedule);
}

// At the node that fires it, which has the job before.
Result<ScheduleRun> Schedules::run(std::string name, Millis timeout) {
  const auto info = show(name, timeout);
  if (!info) return fail(info.error());
  return change_schedule({target_, timeout}, {.how = ScheduleChange::kRun,
                                              .name = std::move(name),
                                              .at = info->fires_at,
                                              .time = runtime::wall_now()})
      .map([](const ScheduleAnswer& answer) { return answer.run; });
}

Result<void> Schedules::remove(std::string name, Millis timeout) {
  return change_schedule({target_, timeout}, {ScheduleChange::kRemove, std::move(name)})
      .map([](const auto&) {});
}

Result<std::vector<ScheduleInfo>> Schedules::list(Millis timeout) const {
  const control::Line ask{target_, timeout};
  for (std::vector<ScheduleInfo> all;;) {
    auto page =
        ask(call::ViewSchedules{all.empty() ? "" : all.back().name, true}).and_then(to_answer);
    if (!page) return fail(page.error());
    for (auto& row : page->rows) all.push_back(to_schedule(std::move(row)));
    if (!page->more || page->rows.empty()) return all;
  }
}

Result<ScheduleInfo> Schedules::show(std::string name, Millis timeout) const {
  if (auto good = check_schedule_name(name); !good) return fail(good.error());
  return control::Line{target_, timeout}(call::ViewSchedules{std::move(name)})
      .and_then(to_answer)
      .and_then(the_schedule);
}

}  // namespace headrace
