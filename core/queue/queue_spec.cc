#include "core/queue/queue_spec.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/queue/node_limits.h"
#include "core/queue/option_value.h"
#include "core/selector/mistakes.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/queues.h"

namespace headrace::job {
namespace {

constexpr std::array<std::string_view, 4> kTypes{"unordered", "ordered", "round_robin", "keyed"};
constexpr std::array<std::string_view, 2> kOverflows{"reject", "drop_oldest"},
    kScopes{"owner", "cluster"};
constexpr std::uint64_t kMostJobs = 1'000'000'000'000;

void read_topics(QueueSpec& queue, OptionValue& value) {
  if (queue.name == kDefaultQueue)
    return value.refuse(
        "the default queue cannot have topics, because it receives all jobs that match no other "
        "queue");
  for (const auto& text : value.texts()) {
    auto pattern = TopicPattern::parse(text);
    if (!pattern) return value.refuse(pattern.error().message);
    if (queue.shape.topics.size() == limits::kQueuePatterns) {
      return value.refuse("the limit is " + std::to_string(limits::kQueuePatterns) +
                          " topics: use wildcard patterns such as mail.>");
    }
    queue.shape.topics.push_back(std::move(*pattern));
  }
}

void read_parallel(QueueSpec& queue, OptionValue& value) {
  queue.core_share = value.share();
  if (queue.core_share == 0) queue.parallel = value.limit(1, kMostJobs);
}

void read_nodes(QueueSpec& queue, OptionValue& value) {
  auto selector = Selector::parse(value.text());
  if (!selector) return value.refuse(selector.error().message);
  queue.nodes = std::move(*selector);
}

struct QueueOption {
  std::string_view name;
  void (*read)(QueueSpec&, OptionValue&);
};
constexpr auto kOptions = std::to_array<QueueOption>({
    {"topics", read_topics},
    {"rank", [](auto& q, auto& v) { q.shape.rank = v.number(0, 1'000'000); }},
    {"type", [](auto& q, auto& v) { q.shape.type = static_cast<QueueType>(v.choice(kTypes)); }},
    {"scope", [](auto& q, auto& v) { q.cluster = v.choice(kScopes) == 1; }},
    {"per_key", [](auto& q, auto& v) { q.shape.per_key = v.limit(1, kMostJobs); }},
    {"parallel", read_parallel},
    {"concurrency", [](auto& q, auto& v) { q.concurrency = v.limit(1, kMostJobs); }},
    {"hwm", [](auto& q, auto& v) { q.hwm = v.limit(1, limits::kHighWaterMark); }},
    {"lwm", [](auto& q, auto& v) { q.lwm = v.number(0, limits::kHighWaterMark - 1); }},
    {"rate", [](auto& q, auto& v) { q.interval = v.interval(); }},
    {"weight", [](auto& q, auto& v) { q.weight = v.number(1, limits::kWindowWeight); }},
    {"nodes", read_nodes},
    {"prefer_adder", [](auto& q, auto& v) { q.prefer_adder = v.flag(); }},
    {"priority", [](auto& q, auto& v) { q.priority = v.number(0, 9); }},
    {"aging", [](auto& q, auto& v) { q.aging = v.duration(Millis{100}); }},
    {"max_attempts", [](auto& q, auto& v) { q.max_attempts = v.limit(1, limits::kAttempts); }},
    {"max_crashes", [](auto& q, auto& v) { q.max_crashes = v.limit(1, limits::kAttempts); }},
    {"backoff", [](auto& q, auto& v) { q.backoff = v.duration({}); }},
    {"max_backoff", [](auto& q, auto& v) { q.max_backoff = v.duration({}); }},
    {"lease", [](auto& q, auto& v) { q.lease = v.duration(Millis{1000}); }},
    {"time_limit", [](auto& q, auto& v) { q.time_limit = v.duration(Millis{1}); }},
    {"soft_time_limit", [](auto& q, auto& v) { q.soft_time_limit = v.duration(Millis{1}); }},
    {"target_wait", [](auto& q, auto& v) { q.target_wait = v.duration(Millis{1}); }},
    {"max_length", [](auto& q, auto& v) { q.max_length = v.limit(1, kMostJobs); }},
    {"overflow", [](auto& q, auto& v) { q.drop_oldest = v.choice(kOverflows) == 1; }},
    {"keep", [](auto& q, auto& v) { q.keep = v.duration({}); }},
    {"keep_count", [](auto& q, auto& v) { q.keep_count = v.limit(0, kMostJobs); }},
    {"keep_failed", [](auto& q, auto& v) { q.keep_failed = v.duration({}); }},
    {"keep_failed_count", [](auto& q, auto& v) { q.keep_failed_count = v.limit(0, kMostJobs); }},
    {"suspended", [](auto& q, auto& v) { q.suspended = v.flag(); }},
    {"draining", [](auto& q, auto& v) { q.draining = v.flag(); }},
});

Result<const QueueOption*> find_option(std::string_view name) {
  std::string all;
  for (const auto& option : kOptions) {
    if (option.name == name) return &option;
    all.append(all.empty() ? "" : ", ").append(option.name);
  }
  const auto guess = did_you_mean(name, queue_option_names());
  return fail(Code::kInvalid, "queues have no option " + shown(name) +
                                  (guess.empty() ? "; the options are " + all : guess));
}

Result<void> read_option(QueueSpec& queue, const Param& given) {
  const auto option = find_option(given.name);
  if (!option) return fail(option.error());
  OptionValue value(given.value);
  QueueSpec changed = queue;
  (*option)->read(changed, value);
  if (!value.fault().empty())
    return fail(Code::kInvalid,
                "queue " + queue.name + ", option " + given.name + ": " + value.fault());
  queue = std::move(changed);
  return {};
}

const char* contradiction(const QueueSpec& queue) {
  if (queue.shape.type == QueueType::kOrdered && queue.shape.per_key != 0) {
    return "an ordered queue runs one job at a time, whatever its key: use type keyed, or leave "
           "out per_key";
  }
  if (queue.lwm != kNoLimit && (queue.hwm == kNoLimit || queue.lwm >= queue.hwm))
    return "lwm needs an hwm above it";
  if (queue.drop_oldest && queue.max_length == kNoLimit) return "overflow needs a max_length";
  if (queue.time_limit != Millis{} && queue.soft_time_limit > queue.time_limit)
    return "soft_time_limit must not be greater than time_limit";
  return nullptr;
}

Value as_it_reads(std::string_view tag) {
  if (const auto word = plain_name(tag); word == "true" || word == "false") return word == "true";
  auto rest = tag;
  const auto number = take_number(rest);
  return number && rest.empty() ? Value(*number) : Value(tag);
}

// Tags are strings, but `ram >= 64` must work as well as `rack = '7'`.
bool selects_tags(const Selector& selector, const std::map<std::string, std::string>& tags) {
  ParamSet params;
  for (const auto& [name, tag] : tags) {
    const bool quoted = selector.text().find("'" + tag + "'") != std::string::npos;
    params.set(name, quoted ? Value(tag) : as_it_reads(tag));
  }
  const auto encoded = encode(params).value_or(Bytes{});
  SelectorInput input{};
  input.params = encoded;
  return selector.selects(input);
}

}  // namespace

std::vector<std::string> queue_option_names() {
  std::vector<std::string> names;
  names.reserve(kOptions.size());
  for (const auto& option : kOptions) names.emplace_back(option.name);
  return names;
}

std::string_view type_name(QueueType type) { return kTypes.at(static_cast<std::size_t>(type)); }

bool QueueSpec::admits(const std::map<std::string, std::string>& tags) const {
  return nodes.selects_all() || selects_tags(nodes, tags);
}

bool QueueSpec::is_served_by(const std::map<std::string, std::string>& tags) const {
  const auto served = tags.find(std::string(kQueuesTag));
  return served == tags.end() ||
         (',' + served->second + ',').find(',' + name + ',') != std::string::npos;
}

std::uint64_t QueueSpec::places_at(const std::map<std::string, std::string>& tags,
                                   unsigned cores) const {
  if (!admits(tags) || !is_served_by(tags)) return 0;
  const auto by_cores = static_cast<std::uint64_t>(std::max(std::llround(core_share * cores), 1LL));
  return std::min(core_share == 0 ? parallel : by_cores, NodeLimits(tags).of(name));
}

Result<void> check_queue_name(std::string_view name) {
  const auto word = TopicPattern::parse(name);
  if (word && word->form() == TopicPattern::Form::kTopic &&
      name.size() <= limits::kQueueNameBytes &&
      name.find_first_of("@$") == std::string_view::npos) {
    return {};
  }
  return fail(Code::kInvalid, "invalid queue name " + shown(name) + ": give up to " +
                                  std::to_string(limits::kQueueNameBytes) +
                                  " bytes that form a valid topic, without spaces, *, >, $ or @");
}

Result<void> read_options(QueueSpec& queue, const ParamSet& options) {
  Result<void> good;
  for (const auto& option : options) {
    if (auto read = read_option(queue, option); good) good = std::move(read);
  }
  queue.given = options;
  const char* fault = good ? contradiction(queue) : nullptr;
  return fault == nullptr ? good : fail(Code::kInvalid, "queue " + queue.name + ": " + fault);
}

Result<ParamSet> change_options(std::string_view name, ParamSet options, const ParamSet& changes) {
  if (auto good = check_queue_name(name); !good) return fail(good.error());
  for (const auto& [written, value] : changes) {
    const auto option = plain_name(written);
    if (const auto* text = value.get_if<std::string>(); text != nullptr && option == "nodes") {
      if (auto good = selector::check_new(*text, selector::Subject::kNodes); !good)
        return fail(Code::kInvalid,
                    "queue " + std::string(name) + ", option nodes: " + good.error().message);
    }
    if (!value.is_nil()) {
      options.set(option, value);
    } else if (const auto known = find_option(option); !options.erase(option) && !known) {
      return fail(known.error());
    }
  }
  QueueSpec queue{std::string(name)};
  if (auto good = read_options(queue, options); !good) return fail(good.error());
  return options;
}

}  // namespace headrace::job
