#include "nodes/daemon/file_changes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/call/schedule_value.h"

namespace headrace::daemon {
namespace {

std::multimap<std::string, std::string> values_by_key(const Declared& table) {
  std::multimap<std::string, std::string> values;
  for (const auto& setting : table.settings) values.emplace(setting.key, setting.text);
  return values;
}

// Names the keys only, because a value may hold a secret.
std::string differing_keys(const Declared& before, const Declared& after) {
  const auto old_values = values_by_key(before);
  const auto new_values = values_by_key(after);
  auto all = old_values;
  all.insert(new_values.begin(), new_values.end());
  std::string keys;
  for (auto at = all.begin(); at != all.end(); at = all.upper_bound(at->first)) {
    const auto [old_begin, old_end] = old_values.equal_range(at->first);
    const auto [new_begin, new_end] = new_values.equal_range(at->first);
    if (!std::equal(old_begin, old_end, new_begin, new_end))
      keys += (keys.empty() ? "" : ", ") + at->first;
  }
  return keys;
}

// Removes the first table with the topic and the action of `like`, and returns that table.
std::optional<Declared> take_table_like(std::vector<Declared>& tables, const Declared& like,
                                        bool with_equal_settings) {
  const auto at = std::ranges::find_if(tables, [&](const Declared& table) {
    return table.topic == like.topic && table.action == like.action &&
           (!with_equal_settings || differing_keys(table, like).empty());
  });
  if (at == tables.end()) return std::nullopt;
  auto found = std::move(*at);
  tables.erase(at);
  return found;
}

bool define_same_schedule(const ScheduleSpec& one, const ScheduleSpec& other) {
  const auto payload = [](const ScheduleSpec& spec) {
    if (spec.job) return spec.job->payload;
    return spec.event ? spec.event->payload : Bytes();
  };
  return schedule_value({.spec = one}) == schedule_value({.spec = other}) &&
         payload(one) == payload(other) && one.suspended == other.suspended &&
         one.keep == other.keep;
}

}  // namespace

std::vector<FileOption> changed_options(const std::vector<FileOption>& before,
                                        const std::vector<FileOption>& after) {
  std::vector<FileOption> found;
  for (const auto& option : after) {
    const auto old = std::ranges::find(before, option.name, &FileOption::name);
    if (old == before.end() || old->values != option.values) found.push_back(option);
  }
  for (const auto& option : before) {
    if (std::ranges::find(after, option.name, &FileOption::name) == after.end())
      found.push_back({.name = option.name, .values = {}, .where = {}});
  }
  return found;
}

std::vector<ReloadChange> changed_tables(const std::string& part, std::vector<Declared> before,
                                         std::vector<Declared> after) {
  std::vector<Declared> different;
  for (auto& table : after) {
    if (!take_table_like(before, table, true)) different.push_back(std::move(table));
  }
  const auto label = [](const Declared& table) {
    return table.action.empty() ? table.topic : table.topic + " (" + table.action + ")";
  };
  std::vector<ReloadChange> changes;
  for (const auto& table : different) {
    if (const auto old = take_table_like(before, table, false)) {
      changes.push_back({ReloadChange::kChanged, part, label(table), differing_keys(*old, table)});
    } else {
      changes.push_back({ReloadChange::kAdded, part, label(table)});
    }
  }
  for (const auto& table : before) changes.push_back({ReloadChange::kRemoved, part, label(table)});
  return changes;
}

std::vector<ReloadChange> changed_schedules(const std::map<std::string, ScheduleSpec>& before,
                                            const std::map<std::string, ScheduleSpec>& after) {
  std::vector<ReloadChange> changes;
  for (const auto& [name, spec] : after) {
    const auto old = before.find(name);
    if (old == before.end()) {
      changes.push_back({ReloadChange::kAdded, "schedule", name});
    } else if (!define_same_schedule(old->second, spec)) {
      changes.push_back({ReloadChange::kChanged, "schedule", name});
    }
  }
  for (const auto& [name, spec] : before) {
    if (!after.contains(name)) changes.push_back({ReloadChange::kRemoved, "schedule", name});
  }
  return changes;
}

}  // namespace headrace::daemon
