#include "nodes/daemon/node_file.h"

#define TOML_EXCEPTIONS 0
#define TOML_MAX_NESTED_VALUES 40
#include <toml++/toml.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <optional>
#include <sstream>

#include "core/base/utf8.h"
#include "core/queue/queue_spec.h"
#include "nodes/daemon/node_file_limits.h"
#include "nodes/daemon/schedule_keys.h"

namespace headrace::daemon {
namespace {

static_assert(TOML_MAX_NESTED_VALUES == kNodeFileDepth);

class Places final {
 public:
  explicit Places(const std::string& name) : name_(name) {}
  std::string of(const toml::source_region& region) const {
    return name_ + ":" + std::to_string(region.begin.line) + ": ";
  }

 private:
  const std::string& name_;
};

// Of a text, a number or a boolean: as it is written on the command line.
std::optional<std::string> text_of(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* flag = node.as_boolean()) return flag->get() ? "true" : "false";
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* number = node.as_floating_point()) {
    std::ostringstream text;
    text << number->get();
    return text.str();
  }
  return {};
}

tl::unexpected<Error> wrong(const std::string& where, std::string_view key, const char* rule) {
  return fail(Code::kInvalid, where + shown(key) + ": " + rule);
}

// A table keeps no order; its lines do.
std::vector<std::pair<const toml::key*, const toml::node*>> in_order(const toml::table& table) {
  std::vector<std::pair<const toml::key*, const toml::node*>> all;
  for (const auto& [key, node] : table) all.emplace_back(&key, &node);
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    const auto& left = a.first->source().begin;
    const auto& right = b.first->source().begin;
    return std::pair(left.line, left.column) < std::pair(right.line, right.column);
  });
  return all;
}

Result<Declared> registration(const toml::table& table, const Places& places, const char* what) {
  Declared declared;
  declared.where = places.of(table.source());
  for (const auto& [key, node] : in_order(table)) {
    auto where = places.of(key->source());
    auto text = text_of(*node);
    if (!text) return wrong(where, key->str(), "give a text, a number, true or false");
    if (key->str() == "topic") {
      declared.topic = std::move(*text);
    } else if (key->str() == "action") {
      declared.action = std::move(*text);
    } else {
      declared.settings.push_back({std::string(key->str()), std::move(*text), std::move(where)});
    }
  }
  if (declared.topic.empty() || declared.action.empty()) {
    return fail(Code::kInvalid, declared.where + what + " needs a topic and an action");
  }
  return declared;
}

Result<void> read_relays(const toml::node& node, const Places& places, NodeFile& file) {
  if (!node.is_array_of_tables()) return wrong(places.of(node.source()), "relay", "write it as [[relay]]");
  for (const auto& table : *node.as_array()) {
    Declared& relay = file.relays.emplace_back();
    relay.where = places.of(table.source());
    for (const auto& [key, value] : in_order(*table.as_table())) {
      auto text = text_of(*value);
      if (!text) return wrong(places.of(key->source()), key->str(), "give a text or a number");
      relay.settings.push_back({std::string(key->str()), std::move(*text), places.of(key->source())});
    }
    if (!table.as_table()->contains("database")) return fail(Code::kInvalid, relay.where + "a relay needs a database");
  }
  return {};
}

Result<FileOption> option(const toml::key& key, const toml::node& node, const Places& places) {
  FileOption option{std::string(key.str()), {}, node.is_boolean(), places.of(key.source())};
  const auto add = [&](const toml::node& value) {
    auto text = text_of(value);
    if (text) option.values.push_back(std::move(*text));
    return text.has_value();
  };
  bool good = true;
  if (const auto* array = node.as_array()) {
    for (const auto& value : *array) good = good && add(value);
  } else {
    good = add(node);
  }
  if (good) return option;
  return wrong(option.where, option.name, "give a text, a number, true, false, or a list of these");
}

// Nil: what no option takes.
Value option_value(const toml::node& node) {
  if (const auto* list = node.as_array()) {
    Value::Array values;
    for (const auto& one : *list) values.push_back(option_value(one));
    return values;
  }
  if (const auto* flag = node.as_boolean()) return flag->get();
  if (const auto* number = node.as_integer()) return number->get();
  if (const auto* number = node.as_floating_point()) return number->get();
  return node.is_string() ? Value(node.as_string()->get()) : Value();
}

Result<void> read_queues(const toml::node& node, const Places& places, NodeFile& file) {
  constexpr const char* kForm = "write it as [queue.NAME], a name with dots in quotes, and its options below";
  if (!node.is_table()) return wrong(places.of(node.source()), "queue", kForm);
  for (const auto& [name, table] : in_order(*node.as_table())) {
    const auto where = places.of(name->source());
    if (!table->is_table()) return wrong(where, name->str(), kForm);
    ParamSet given;
    for (const auto& [key, value] : in_order(*table->as_table())) {
      if (option_value(*value).is_nil()) return wrong(places.of(key->source()), key->str(), kForm);
      given.set(std::string(key->str()), option_value(*value));
    }
    auto options = job::change_options(name->str(), {}, given);
    if (!options) return fail(Code::kInvalid, where + options.error().message);
    file.queues.emplace(name->str(), std::move(*options));
  }
  return {};
}

template <typename Time>
std::string as_written(const Time& time) {
  std::ostringstream text;
  text << time;
  return text.str();
}

// A date and time with an offset is a time; other dates and times are texts, as TOML writes them.
Value any_value(const toml::node& node) {
  if (const auto* list = node.as_array()) {
    Value::Array values;
    for (const auto& one : *list) values.push_back(any_value(one));
    return values;
  }
  if (const auto* table = node.as_table()) {
    ParamSet values;
    for (const auto& [key, one] : *table) values.set(std::string(key.str()), any_value(one));
    return values;
  }
  if (const auto* date = node.as_date()) return as_written(date->get());
  if (const auto* time = node.as_time()) return as_written(time->get());
  if (const auto* both = node.as_date_time()) {
    const auto time = parse_rfc3339(as_written(both->get()));
    return time ? Value(*time) : Value(as_written(both->get()));
  }
  return option_value(node);
}

// Dates and times in the words of a schedule.
Value when_value(const toml::node& node) {
  if (const auto* list = node.as_array()) {
    Value::Array values;
    for (const auto& one : *list) values.push_back(when_value(one));
    return values;
  }
  if (const auto* date = node.as_date()) return "at " + as_written(date->get()) + " 00:00";
  if (const auto* time = node.as_time()) return "daily " + as_written(time->get());
  if (const auto* both = node.as_date_time()) return "at " + as_written(both->get());
  return any_value(node);
}

Result<void> read_schedules(const toml::node& node, const Places& places, NodeFile& file) {
  if (!node.is_array_of_tables()) return wrong(places.of(node.source()), "schedule", "write it as [[schedule]]");
  for (const auto& table : *node.as_array()) {
    std::vector<ScheduleKey> keys;
    for (const auto& [key, value] : in_order(*table.as_table())) {
      keys.push_back({std::string(key->str()), key->str() == "when" ? when_value(*value) : any_value(*value),
                      places.of(key->source())});
    }
    const auto where = places.of(table.source());
    auto read = read_schedule(std::move(keys), where);
    if (!read) return fail(read.error());
    if (!file.schedules.emplace(read->name, std::move(read->spec)).second)
      return wrong(where, read->name, "another schedule above has this name");
  }
  return {};
}

}  // namespace

Result<NodeFile> parse_node_file(std::string_view text, const std::string& name) {
  if (const auto within = check_node_file_limits(text, name); !within) return fail(within.error());
  const Places places(name);
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed) {
    return fail(Code::kInvalid,
                places.of(parsed.error().source()) + std::string(parsed.error().description()));
  }
  NodeFile file;
  for (const auto& [key, node] : in_order(parsed.table())) {
    if (key->str() == "queue" || key->str() == "relay") {
      const auto read = (key->str() == "queue" ? read_queues : read_relays)(*node, places, file);
      if (!read) return fail(read.error());
      continue;
    }
    if (key->str() == "schedule") {
      if (const auto read = read_schedules(*node, places, file); !read) return fail(read.error());
      continue;
    }
    const bool consumes = key->str() == "consume";
    if (key->str() != "register" && !consumes) {
      auto one = option(*key, *node, places);
      if (!one) return fail(one.error());
      file.options.push_back(std::move(*one));
      continue;
    }
    const auto* tables = node->as_array();
    if (tables == nullptr || !tables->is_homogeneous<toml::table>()) {
      return wrong(places.of(key->source()), key->str(), consumes ? "write it as [[consume]]" : "write it as [[register]]");
    }
    for (const auto& table : *tables) {
      auto one = registration(*table.as_table(), places, consumes ? "a consumer" : "a registration");
      if (!one) return fail(one.error());
      (consumes ? file.consumers : file.registrations).push_back(std::move(*one));
    }
  }
  return file;
}

Result<NodeFile> read_node_file(const std::filesystem::path& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rbe"),
                                                             std::fclose);
  std::string text;
  std::array<char, 16 << 10> bytes{};
  while (file != nullptr && std::ferror(file.get()) == 0 && std::feof(file.get()) == 0 &&
         text.size() <= kNodeFileBytes) {
    text.append(bytes.data(), std::fread(bytes.data(), 1, bytes.size(), file.get()));
  }
  if (file != nullptr && std::ferror(file.get()) == 0) return parse_node_file(text, path.string());
  return fail(Code::kInvalid, "cannot read " + path.string() + ": " + std::strerror(errno));
}

}  // namespace headrace::daemon
