#include "tools/sim/checks/event_ledger.h"

#include <algorithm>

#include "core/wire/codec.h"
#include "headrace/limits/events.h"

namespace headrace::sim {
namespace {

std::vector<std::string> words(const std::string& text) {
  std::vector<std::string> split(1);
  for (const char c : text) {
    if (c == '.') {
      split.emplace_back();
    } else {
      split.back() += c;
    }
  }
  return split;
}

// On the walk from the topic up to the root: how specific it is there, and nothing if it is not.
std::optional<std::size_t> level(const std::string& registered, const std::string& topic) {
  if (registered == "*") return 0;
  const auto wanted = words(registered), given = words(topic);
  const bool rest = wanted.back() == ">";
  const bool pattern = rest || std::count(wanted.begin(), wanted.end(), "*") > 0;
  const auto fixed = wanted.size() - (rest ? 1 : 0);
  if (given.size() < fixed + (rest ? 1 : 0)) return {};
  if (pattern && !rest && given.size() != fixed) return {};
  for (std::size_t i = 0; i < fixed; ++i) {
    if (wanted[i] != "*" && wanted[i] != given[i]) return {};
  }
  return pattern ? given.size() : fixed;
}

bool selects(const Wish& wish, const EventPlan& event) {
  return (event.n >= wish.least) == wish.phase;
}

}  // namespace

Wanted to_wanted(const Wish& wish) {
  Wanted wanted{wish.topic, wish.sink};
  if (wish.least > 0) wanted.where = "n >= " + std::to_string(wish.least);
  wanted.phase = wish.phase;
  if (wish.count > 0) wanted.count = wish.count;
  wanted.group = wish.group;
  wanted.overflow = wish.overflow;
  if (wish.queue > 0) wanted.queue = wish.queue;
  wanted.latest = wish.latest;
  wanted.aside = wish.aside;
  return wanted;
}

EventLedger::WishNumber EventLedger::add(Wish wish) {
  const auto count = wish.count;
  wishes_.push_back({std::move(wish), false, false, 0, count, {}, {}});
  return wishes_.size() - 1;
}

void EventLedger::program_ended(MachineNumber machine) {
  for (auto& standing : wishes_) standing.gone |= standing.wish.machine == machine;
  std::erase_if(kept_, [machine](const auto& kept) { return kept.first.first == machine; });
}

std::vector<EventLedger::WishNumber> EventLedger::standing() const {
  std::vector<WishNumber> numbers;
  for (WishNumber i = 0; i < wishes_.size(); ++i) {
    if (!wishes_[i].gone && !wishes_[i].over) numbers.push_back(i);
  }
  return numbers;
}

EventLedger::EventNumber EventLedger::publish(EventPlan plan) {
  events_.push_back(std::move(plan));
  const auto number = events_.size() - 1;
  const auto& event = events_.back();
  if (event.retain) kept_[{event.publisher, event.topic}] = number;
  return number;
}

Bytes EventLedger::params_of(EventNumber number) const {
  Bytes params;
  wire::Writer(params).map(2).text("event").u64(number).text("n").u64(events_.at(number).n);
  return params;
}

Bytes EventLedger::payload_of(EventNumber number) const {
  return Bytes(events_.at(number).payload_bytes, static_cast<char>('a' + number % 26));
}

std::string EventLedger::named(WishNumber number) const {
  const auto& wish = wishes_.at(number).wish;
  return "registration " + std::to_string(number) + " of m" + std::to_string(wish.machine) +
         " at " + wish.topic;
}

void EventLedger::wrong(Check check, WishNumber number, EventNumber event, const std::string& why) {
  ledger_.broken(check, named(number) + " gets event " + std::to_string(event) + " at " +
                            events_.at(event).topic + " " + why);
}

// Which event it is, if it is whole.
std::optional<EventLedger::EventNumber> EventLedger::find(const wire::EventMessage& event) const {
  wire::Reader in(event.params);
  in.map(2);
  in.text(5);
  const auto number = static_cast<EventNumber>(in.u64());
  if (!in.ok() || number >= events_.size() || event.params != params_of(number) ||
      event.payload != payload_of(number) || event.topic != events_[number].topic) {
    return {};
  }
  return number;
}

void EventLedger::delivered(WishNumber number, const EventOrigin& origin,
                            const wire::EventMessage& event) {
  ++deliveries_;
  const auto found = find(event);
  if (!found) {
    return ledger_.broken(Check::kEventsWanted, named(number) + " gets what nobody published");
  }
  const auto tag = *found;
  ledger_.evaluated({Check::kEventsOrder, Check::kEventsWanted});
  if (expected_ == tag) reached_.insert(number);
  auto& standing = wishes_.at(number);
  if (!standing.got.insert(tag).second) {
    wrong(Check::kEventsOrder, number, tag, "twice");
  }
  const auto& wish = standing.wish;
  auto& last = standing.last[{origin.node, origin.life, events_[tag].topic}];
  if (event.seq <= last) wrong(Check::kEventsOrder, number, tag, "again, or after a later one");
  last = std::max(last, event.seq);

  if (standing.gone) wrong(Check::kEventsWanted, number, tag, "after it has ended");
  if (!level(wish.topic, events_[tag].topic)) wrong(Check::kEventsWanted, number, tag, "by mistake");
  if (!selects(wish, events_[tag])) wrong(Check::kEventsWanted, number, tag, "against its selector");
  if (wish.count > 0 && ++standing.acted > wish.count) {
    wrong(Check::kEventsWanted, number, tag, "beyond its count");
  }
  if (wish.group.empty()) return;
  const auto [first, alone] = of_group_.try_emplace({tag, wish.group}, number);
  if (!alone) {
    wrong(Check::kEventsWanted, number, tag, "of its group, as does " + named(first->second));
  }
}

std::optional<Bytes> EventLedger::answer_of(WishNumber number,
                                            const wire::EventMessage& event) const {
  const auto tag = find(event);
  if (!tag || number >= wishes_.size() || !wishes_[number].wish.answers) return {};
  Bytes params;
  wire::Writer(params).map(2).text("event").u64(*tag).text("from").u64(number);
  return params;
}

void EventLedger::answered(EventNumber number, const Result<std::vector<RawAnswer>>& answers) {
  const auto broken = [&](const std::string& why) {
    ledger_.broken(Check::kRequests, "request " + std::to_string(number) + " " + why);
  };
  ledger_.evaluated({Check::kRequests});
  if (!answers_.emplace(number, answers).second) return broken("ends twice");
  if (!answers) return;
  std::set<WishNumber> heard;
  for (const auto& answer : *answers) {
    wire::Reader in(answer.params);
    in.map(2);
    in.text(5);
    const auto tag = in.u64();
    in.text(4);
    const auto from = static_cast<WishNumber>(in.u64());
    const bool whole = in.ok() && tag == number && from < wishes_.size();
    if (!whole || !wishes_[from].got.contains(number) ||
        ledger_.machine_of(answer.node) != wishes_[from].wish.machine) {
      broken("has an answer that nobody gave to it");
    } else if (!heard.insert(from).second) {
      broken("has the same answer twice, of " + named(from));
    }
  }
}

// Whether the registration, which stands, is offered events there.
bool EventLedger::offered(const Wish& wish, const std::string& topic) const {
  const auto here = level(wish.topic, topic);
  if (!here || wish.sink || wish.aside) return here.has_value();
  for (const auto at : standing()) {
    if (!wishes_[at].wish.aside && level(wishes_[at].wish.topic, topic).value_or(0) > *here) return false;
  }
  return true;
}

void EventLedger::check_latest(WishNumber number, Check check) {
  const auto& [wish, gone, over, acted, left, last, got] = wishes_.at(number);
  if (!wish.latest) return;
  for (const auto& [place, event] : kept_) {
    const bool due = selects(wish, events_[event]) && offered(wish, place.second);
    ledger_.evaluated({check});
    if (due == got.contains(event)) continue;
    ledger_.broken(check, "event " + std::to_string(event) + ", kept at " +
                                            place.second + (due ? ", does not reach " : ", reaches ") +
                                            named(number));
  }
}

void EventLedger::check_counted(WishNumber number, std::uint64_t counted) {
  const Standing& standing = wishes_.at(number);
  const auto sent = static_cast<std::size_t>(std::ranges::count_if(events_, [&](const EventPlan& event) {
    return selects(standing.wish, event) && offered(standing.wish, event.topic);
  }));
  ledger_.evaluated({Check::kMissesCounted});
  if (sent == standing.got.size() + counted) return;
  ledger_.broken(Check::kMissesCounted, named(number) + " has got " + std::to_string(standing.got.size()) + " of " +
                                            std::to_string(sent) + " events, and counts " + std::to_string(counted));
}

void EventLedger::expect(EventNumber number) {
  const auto& event = events_.at(number);
  expected_ = number;
  each_.clear();
  groups_.clear();
  reached_.clear();
  std::size_t delivered = 0;
  for (const auto at : standing()) {
    if (wishes_[at].wish.aside) continue;
    delivered = std::max(delivered, level(wishes_[at].wish.topic, event.topic).value_or(0));
  }
  for (const auto at : standing()) {
    auto& standing = wishes_[at];
    const auto& wish = standing.wish;
    const auto here = level(wish.topic, event.topic);
    if (!here || (*here != delivered && !wish.sink && !wish.aside)) continue;
    if (selects(wish, event)) (wish.group.empty() ? each_ : groups_[wish.group]).insert(at);
    if (wish.count > 0 && --standing.left == 0) standing.over = true;
  }
}

void EventLedger::check_reach() {
  const auto number = expected_.value();
  const auto told = [&](WishNumber wish, const char* why) {
    ledger_.broken(Check::kEventsReach, "event " + std::to_string(number) + " at " +
                                            events_[number].topic + " with n " +
                                            std::to_string(events_[number].n) + why + named(wish));
  };
  for (const auto wish : each_) {
    ledger_.evaluated({Check::kEventsReach});
    if (!reached_.contains(wish)) told(wish, " does not reach ");
  }
  for (const auto& [group, members] : groups_) {
    const bool one = std::any_of(members.begin(), members.end(),
                                 [&](WishNumber wish) { return reached_.contains(wish); });
    if (!one) told(*members.begin(), " reaches nobody of the group of ");
  }
  for (const auto wish : reached_) {
    const auto group = groups_.find(wishes_[wish].wish.group);
    if (!each_.contains(wish) && (group == groups_.end() || !group->second.contains(wish))) {
      told(wish, " should not reach ");
    }
  }
  if (events_[number].asks != Asks::kNothing) check_answers(number);
}

void EventLedger::check_kept_up(WishNumber number, EventNumber first, std::size_t under_way) {
  for (auto event = first; event + under_way < events_.size(); ++event) {
    if (wishes_.at(number).got.contains(event)) continue;
    return ledger_.broken(Check::kEventsReach, named(number) + " lacks event " +
                                                   std::to_string(event) + " beside a slow one");
  }
}

void EventLedger::check_losses(WishNumber number, EventNumber first, std::uint64_t dropped) {
  const auto broken = [&](const std::string& why) {
    ledger_.broken(Check::kEventsReach, "slow " + named(number) + why);
  };
  const auto& standing = wishes_.at(number);
  const auto lost = events_.size() - first - standing.got.size();
  if (lost == 0) broken(" is waited for to the end");
  if (lost != dropped) {
    broken(" loses " + std::to_string(lost) + " events, and counts " + std::to_string(dropped));
  }
  // Without a number of places, half of its bytes are surely for payloads.
  const auto places = standing.wish.queue > 0
                          ? standing.wish.queue
                          : limits::kRegistrationQueueBytes / 2 / events_.back().payload_bytes;
  std::map<std::string, EventNumber> last;  // of each topic
  for (auto event = first; event < events_.size(); ++event) last[events_[event].topic] = event;
  const auto kept = [&](EventNumber event) {
    switch (standing.wish.overflow) {
      case Overflow::kDropNewest: return event < first + places;
      case Overflow::kDropOldest: return event + places >= events_.size();
      case Overflow::kKeepLatest: return event == last.at(events_[event].topic);
    }
    return false;
  };
  for (auto event = first; event < events_.size(); ++event) {
    if (!kept(event) || standing.got.contains(event)) continue;
    return broken(" loses event " + std::to_string(event) + " against its policy");
  }
}

// Of a request that came to those whom the rules name.
void EventLedger::check_answers(EventNumber number) {
  const auto broken = [&](const char* why) {
    ledger_.broken(Check::kRequests, "request " + std::to_string(number) + why);
  };
  const auto at = answers_.find(number);
  if (at == answers_.end()) return broken(" does not end");
  const auto answering = static_cast<std::size_t>(
      std::count_if(reached_.begin(), reached_.end(),
                    [&](WishNumber wish) { return wishes_[wish].wish.answers; }));
  const auto& answers = at->second;
  const auto wanted = events_[number].asks == Asks::kOne ? std::min<std::size_t>(answering, 1) : answering;
  if ((answers ? answers->size() : 0) != wanted) broken(" does not get the answers it should");
}

}  // namespace headrace::sim
