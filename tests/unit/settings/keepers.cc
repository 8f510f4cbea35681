#include "tests/unit/settings/keepers.h"

#include <utility>

namespace headrace {

Keeper& Keepers::add() {
  auto one = std::make_unique<Keeper>();
  one->id = NodeId::from_halves(random.next(), all.size() + 1);
  all.push_back(std::move(one));
  start(*all.back());
  return *all.back();
}

Keeper* Keepers::running(const NodeId& id, unsigned life) {
  for (auto& one : all) {
    if (one->id == id && one->life == life && one->settings && !away_[id]) return one.get();
  }
  return nullptr;
}

void Keepers::meet(Keeper& one, bool live) {
  for (auto& other : all) {
    if (other.get() == &one || !other->settings || away_[other->id]) continue;
    other->settings->set_live(now, one.id, live);
    if (one.settings) one.settings->set_live(now, other->id, live);
  }
}

void Keepers::start(Keeper& one) {
  ++one.life;
  one.settings = std::make_unique<SharedSettings>(one.id, random);
  const auto snapshot = one.store.snapshot();
  REQUIRE(snapshot);
  REQUIRE(one.settings->open(now, **snapshot));
  end_turn(one);
  if (!away_[one.id]) meet(one, true);
}

void Keepers::stop(Keeper& one, bool power) {
  one.settings.reset();
  if (power) {
    one.store.crash(random);
  } else {
    one.store.reopen();
  }
  meet(one, false);
}

void Keepers::cut(Keeper& one, bool away) {
  meet(one, !away);
  away_[one.id] = away;
}

void Keepers::end_turn(Keeper& one) {
  Turn turn;
  one.settings->end_turn(turn);
  // Filling a large table would take quadratic time.
  if (one.settings->table().all().size() <= 200) one.settings->invariants();
  auto output = turn.end();
  for (const auto& commit : output.commits) REQUIRE(one.store.write(commit.batch, true));
  for (auto& [after, action] : output.actions) {
    auto& letter = std::get<Send>(action);
    for (const auto& to : all) {
      if (to->id != letter.to) continue;
      mail.push_back({one.id, letter.to, std::move(letter.message), one.life, to->life});
    }
  }
}

void Keepers::deliver(std::size_t i, bool keep) {
  const Mail letter = mail.at(i);
  if (!keep) mail.erase(mail.begin() + static_cast<std::ptrdiff_t>(i));
  auto* to = running(letter.to, letter.to_life);
  if (to == nullptr || running(letter.from, letter.from_life) == nullptr) return;
  wire::Reader in(letter.message);
  in.array(64);
  const auto kind = static_cast<wire::Kind>(in.u64());
  REQUIRE(to->settings->receive(now, letter.from, kind, in));
  to->bad += !in.ok();
  end_turn(*to);
}

void Keepers::settle() {
  for (int i = 0; !mail.empty(); ++i) {
    REQUIRE(i < 100'000);
    deliver(0);
  }
}

void Keepers::advance(Nanos duration) {
  const auto end = now + duration;
  settle();
  while (now < end) {
    auto next = end;
    for (const auto& one : all) {
      if (one->settings) next = std::min(next, one->settings->next_timer());
    }
    now = std::max(next, now + Millis{1});
    for (auto& one : all) {
      if (!one->settings || one->settings->next_timer() > now) continue;
      one->settings->tick(now);
      end_turn(*one);
    }
    settle();
  }
}

wire::SettingStamp Keepers::set(Keeper& at, const std::string& name, const std::string& value) {
  const auto stamp = at.settings->change(name, BytesView(value), new_change());
  REQUIRE(stamp);
  end_turn(at);
  return *stamp;
}

wire::SettingStamp Keepers::remove(Keeper& at, const std::string& name) {
  const auto stamp = at.settings->change(name, {}, new_change());
  REQUIRE(stamp);
  end_turn(at);
  return *stamp;
}

std::string Keepers::get(const Keeper& at, const std::string& name) {
  const auto* setting = at.settings->find(name);
  return setting == nullptr ? "" : *setting->value;
}

}  // namespace headrace
