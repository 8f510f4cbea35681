#include "nodes/daemon/registration_options.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/words.h"
#include "core/event/registration/registration.h"
#include "core/selector/selector.h"
#include "nodes/json/json_parse.h"

namespace headrace::daemon {
namespace {

constexpr std::string_view kNameKey = "name";

constexpr std::string_view kDurableKey = "durable";

std::string setting_of(const wire::RegistrationText& text, std::string_view wanted) {
  for (const auto& [key, value] : text.settings) {
    if (dashed_key(key) == wanted) return value;
  }
  return {};
}

std::string name_of(const wire::RegistrationText& text) { return setting_of(text, kNameKey); }

// The inbox repeats a failed action, so these keys do not reach the action itself.
DurableOptions take_durability(KeyValues& settings) {
  DurableOptions options;
  options.max_attempts = static_cast<unsigned>(settings.number("attempts", kUnlimited, 1, kUnlimited));
  options.backoff = settings.seconds("backoff", options.backoff, Millis{1}, options.max_backoff);
  options.keep_sent = settings.seconds("keep-sent", options.keep_sent, Millis{0}, kLongestDuration);
  options.drop_oldest = settings.flag("drop-oldest", options.drop_oldest);
  return options;
}

NamedEvaluator take_evaluator(KeyValues& settings) {
  const auto name = settings.take("evaluator");
  if (name) {
    if (const auto good = check_evaluator_name(*name); !good) settings.refuse(good.error().message);
  }
  const auto json = settings.take("evaluator-params");
  if (json && !name) settings.refuse("set `evaluator` to the name of the filter function, too");
  const auto params = parse_json(json.value_or("{}")).and_then([](const Value& value) {
    return value.as<ParamSet>();
  });
  if (!params) settings.refuse(params.error().message + R"(; give a JSON object such as {"km": 5})");
  return {name.value_or(""), params.value_or(ParamSet{})};
}

wire::RegistrationText sorted(wire::RegistrationText text) {
  std::sort(text.settings.begin(), text.settings.end());
  return text;
}

// What is left of a count changes.
wire::RegistrationText lasting(wire::RegistrationText text) {
  std::erase_if(text.settings, [](const auto& setting) { return setting.first == kCountKey; });
  return sorted(std::move(text));
}

OnOptions on_options_of(const wire::RegistrationText& text) {
  std::vector<KeyValue> settings;
  for (const auto& [key, value] : text.settings) settings.push_back({key, value});
  KeyValues left(std::move(settings));
  return take_on_options(left);
}

}  // namespace

OnOptions take_on_options(KeyValues& settings) {
  OnOptions options;
  options.sink = settings.flag("sink", options.sink);
  options.where = settings.text("where", {});
  if (const auto good = Selector::parse(options.where); !good) settings.refuse(good.error().message);
  options.phase = settings.flag("phase", options.phase);
  options.every = settings.seconds("every", options.every, Millis{0}, kEveryMost);
  options.group = settings.text("group", {});
  options.evaluator = take_evaluator(settings);
  const auto durable = settings.take(kDurableKey);
  if (!durable) return options;
  if (durable->empty() || *durable == "true" || *durable == "false") {
    settings.refuse("give the registration a name, such as \"alarms\", or leave this key out");
  }
  if (!options.evaluator.name.empty()) {
    settings.refuse("a durable registration cannot use `evaluator`; filter with `where`");
  }
  if (!options.group.empty() || settings.take(kCountKey)) {
    settings.refuse("a durable registration takes neither `group` nor `count`");
  }
  options.durable = *durable;
  options.durability = take_durability(settings);
  return options;
}

std::string durable_name(const wire::RegistrationText& text) {
  return setting_of(text, kDurableKey);
}

std::uint64_t take_count(KeyValues& settings) {
  return settings.number(kCountKey, 0, 1, INT64_MAX);
}

void take_name(KeyValues& settings) {
  if (const auto name = settings.take(kNameKey); name && name->empty()) {
    settings.refuse("must not be empty");
  }
}

bool are_alike(const wire::RegistrationText& one, const wire::RegistrationText& other) {
  return sorted(one) == sorted(other);
}

bool hear_alike(const wire::RegistrationText& one, const wire::RegistrationText& other) {
  const auto events = [](const OnOptions& options) {
    return std::tuple(options.sink, options.where, options.phase, options.every, options.group,
                      options.durable, options.durability, options.evaluator.name,
                      options.evaluator.params);
  };
  return one.topic == other.topic && events(on_options_of(one)) == events(on_options_of(other));
}

bool replaces(const wire::RegistrationText& newer, const wire::RegistrationText& older) {
  if (const auto durable = durable_name(newer); !durable.empty() && durable == durable_name(older))
    return true;
  const auto name = name_of(newer);
  return name.empty() ? lasting(newer) == lasting(older) : name == name_of(older);
}

}  // namespace headrace::daemon
