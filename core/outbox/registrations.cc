#include "core/outbox/registrations.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/outbox/stream.h"
#include "core/topic/system_topics.h"
#include "headrace/limits/fields.h"
#include "headrace/topic.h"

namespace headrace::outbox {
namespace {

bool is_name(std::string_view name) {
  if (name.empty() || name.size() > limits::kDurableNameBytes) return false;
  while (!name.empty()) {
    const auto c = take_code_point(name);
    if (c == kBadUtf8 || is_blank_or_control(c) || c == '@' || c == '/') return false;
  }
  return true;
}

const char* fault_of(const Wanted& wanted, const DurableOptions& options) {
  if (is_system_topic(wanted.topic) && wanted.topic != kJobAlarmTopic)
    return "events in $sys are never durable, except $sys.alarm.job, which reports failed jobs";
  if (!wanted.group.empty())
    return "`group` is not supported: use jobs to divide durable work between workers";
  if (wanted.latest || wanted.queue || wanted.overflow != Overflow::kDropNewest)
    return "`latest`, `queue` and `overflow` are not supported, because every event is kept";
  if (options.expires <= Millis{0}) return "`expires` must be above 0";
  if (options.disk_percent < 1 || options.disk_percent > 100)
    return "`disk_percent` must be 1 to 100";
  if (options.max_attempts == 0) return "`max_attempts` must be at least 1";
  if (options.backoff <= Millis{0} || options.max_backoff <= Millis{0})
    return "`backoff` and `max_backoff` must be above 0";
  return options.keep_sent < Millis{0} ? "`keep_sent` can't be negative" : nullptr;
}

}  // namespace

Result<Registered> Registered::make(const NodeId& node, const std::string& name,
                                    DurableRecord record) {
  const auto invalid = [&](const std::string& why) {
    return fail(Code::kInvalid, "durable registration " + shown(name) + ": " + why);
  };
  if (!is_name(name)) {
    return invalid("the name must have 1 to " + std::to_string(limits::kDurableNameBytes) +
                   " bytes of UTF-8, without white space, `@` and `/`");
  }
  if (const char* fault = fault_of(record.wanted, record.options)) return invalid(fault);
  auto pattern = TopicPattern::parse(record.wanted.topic);
  if (!pattern) return invalid(pattern.error().message);
  auto where = Selector::parse(record.wanted.where);
  if (!where) return invalid(where.error().message);
  return Registered{node, std::move(record), std::move(*pattern), std::move(*where)};
}

bool Registered::selects(const EventRow& event) const {
  return where.selects_all() ||
         where.selects({event.params, event.topic, event.node.hex(), event.time,
                        event.payload.size(), event.id, event.headers});
}

std::uint64_t Registered::backlog_bytes() const {
  return stream->backlog_bytes() + (inbox != nullptr ? inbox->backlog_bytes() : 0);
}

void Registrations::Route::append(Turn& turn, Bytes& row) const {
  for (const Registered* one : to) {
    EventRow::set(row, EventRow::kChosen, !one->sees_all());
    one->stream->append(turn, row);
  }
}

void Registrations::set(const std::string& name, Registered registration) {
  const NodeId node = registration.node;
  remove(node, name);
  const Registered& kept =
      all_.emplace(std::pair(node, name), std::move(registration)).first->second;
  tree_.at(kept.pattern).push_back(&kept);
}

bool Registrations::remove(const NodeId& node, const std::string& name) {
  const Registered* gone = find(node, name);
  if (gone == nullptr) return false;
  std::erase(tree_.at(gone->pattern), gone);
  tree_.prune(gone->pattern);
  all_.erase({node, name});
  return true;
}

const Registered* Registrations::find(const NodeId& node, const std::string& name) const {
  const auto at = all_.find({node, name});
  return at == all_.end() ? nullptr : &at->second;
}

bool Registrations::matches(std::string_view topic, const NodeId* only) const {
  bool found = false;
  tree_.walk(topic, [&](std::size_t, const std::vector<const Registered*>& there) {
    for (const Registered* one : there) found |= only == nullptr || one->node == *only;
  });
  return found;
}

const Registrations::Route& Registrations::route(const EventRow& event) {
  met_.clear();
  route_.to.clear();
  route_.depth = 0;
  tree_.walk(event.topic, [&](std::size_t level, const std::vector<const Registered*>& there) {
    for (const Registered* one : there) {
      if (event.has(EventRow::kLocal) && one->node != event.node) continue;
      met_.emplace_back(level, one);
      if (!one->record.wanted.aside)
        route_.depth = std::max(route_.depth, static_cast<unsigned>(level));
    }
  });
  route_.is_matched = !met_.empty();
  for (const auto& [level, one] : met_) {
    const Wanted& wanted = one->record.wanted;
    if ((level == route_.depth || wanted.sink) &&
        (one->sees_all() || one->selects(event) == wanted.phase))
      route_.to.push_back(one);
  }
  return route_;
}

}  // namespace headrace::outbox
