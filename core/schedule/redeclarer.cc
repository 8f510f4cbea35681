#include "core/schedule/redeclarer.h"

#include "core/schedule/firing.h"

namespace headrace::schedule {
namespace {

constexpr Millis kCheckEvery{1'000};
constexpr Millis kCheckUnanswered{5'000};
// The record of a program that has just started can arrive before its advert.
constexpr Millis kAdvertWithin{2'000};

}  // namespace

MonoTime Redeclarer::next_timer() const {
  return declared_.own().declared.empty() && !declared_.own().pruner ? kNever : ask_at_;
}

std::optional<call::ViewSchedules> Redeclarer::take_question(MonoTime now) {
  if (now < next_timer()) return {};
  ask_at_ = now + kCheckUnanswered;
  return call::ViewSchedules{.name = after_, .page = true, .outdated = true};
}

std::vector<Redeclarer::Change> Redeclarer::on_answer(MonoTime now, const ScheduleAnswer& answer) {
  const Declared::Own& own = declared_.own();
  const auto earlier = std::exchange(suspects_, {});
  std::vector<Change> changes;
  bool prunes = false;
  for (const auto& [info, definition] : answer.rows) {
    const std::pair key{name_hash(info.name), definition_hash(definition)};
    if (!declared_.is_outdated(self_, key.first, key.second, info.declarer)) continue;
    if (!own.declared.contains(key.first)) {
      prunes = true;
      continue;
    }
    const auto& ours = own.declarations.at(key.first);
    const bool differs = ours.hashes.definition != key.second;
    const auto since = earlier.contains(key) ? earlier.at(key) : now;
    if (differs && now - since < kAdvertWithin) {
      suspects_[key] = since;
      continue;
    }
    changes.push_back({{.name = ours.name,
                        .by = ours.by,
                        .definition = ours.definition,
                        .handler = ours.hashes.handler,
                        .program = ours.program}});
    if (differs) {
      changes.back().note = "schedule " + ours.name +
                            " is changed back to this node's definition, because " +
                            info.declarer.source + " of node " + info.declarer.node_name +
                            ", which defined it differently, has stopped or no longer defines it";
    }
  }
  if (prunes && own.pruner) {
    auto& prune = changes.emplace_back().call;
    prune.how = call::ChangeSchedule::How::kPrune;
    prune.by = *own.pruner;
    for (const auto& one : own.declared) prune.keep.push_back(one.first);
  }
  if (suspects_.empty())
    after_ = answer.more && !answer.rows.empty() ? answer.rows.back().info.name : "";
  ask_at_ = now + kCheckEvery;
  return changes;
}

}  // namespace headrace::schedule
