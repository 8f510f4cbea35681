// What shared records promise where it is hard to keep: restarts, absences, newcomers, faulty
// peers.
#include "core/wire/frame.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"
#include "tests/unit/settings/keepers.h"

namespace headrace {

using namespace std::chrono_literals;

namespace {

Bytes push(const std::string& name, std::uint64_t counter, const NodeId& by, BytesView value) {
  Bytes message;
  encode(message, wire::SettingChanges{{{name, counter, by, value}}});
  return message;
}

void receive(Keepers& w, Keeper& at, const NodeId& from, const Bytes& message) {
  w.mail.push_back({from, at.id, message});
  w.settle();
}

}  // namespace

TEST_CASE("a change is with every other node at once, without waiting for a timer") {
  Keepers w;
  auto &a = w.add(), &b = w.add(), &c = w.add();
  w.advance(30s);
  w.set(a, "x", "1");
  CHECK(w.mail.size() == 2);
  w.settle();
  CHECK(Keepers::get(b, "x") == "1");
  CHECK(Keepers::get(c, "x") == "1");
}

TEST_CASE("a change whose message was lost arrives by the next comparison") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.advance(30s);
  w.set(a, "x", "1");
  w.mail.clear();
  w.advance(15s);
  CHECK(Keepers::get(b, "x") == "1");
}

TEST_CASE("at rest one digest and its answer go out in ten seconds, and nothing else") {
  Keepers w;
  auto& a = w.add();
  w.add();
  w.set(a, "x", "1");
  w.advance(60s);
  a.settings->tick(w.now + 20s);
  w.end_turn(a);
  REQUIRE(w.mail.size() == 1);
  CHECK(w.mail[0].message.size() < 40);
  w.deliver(0);
  REQUIRE(w.mail.size() == 1);
  CHECK(w.mail[0].message.size() < 40);
  w.deliver(0);
  CHECK(w.mail.empty());
}

TEST_CASE("records larger than what a message gathers arrive, with the small ones around them") {
  Keepers w;
  auto& a = w.add();
  const std::string large(limits::kSettingBytes, 'v');
  static_assert(limits::kSettingBytes > limits::kSettingBatchBytes);
  for (int i = 0; i < 2000; ++i) w.set(a, "small-" + std::to_string(i), "v" + std::to_string(i));
  for (int i = 0; i < 20; ++i) w.set(a, "small-1" + std::to_string(i) + "-large", large);
  auto& b = w.add();
  std::size_t longest = 0;
  w.advance(1s);
  CHECK(a.settings->table().hash(0) == b.settings->table().hash(0));
  CHECK(Keepers::get(b, "small-17-large") == large);
  w.set(a, "pushed", large);
  for (const auto& letter : w.mail) longest = std::max(longest, letter.message.size());
  CHECK(longest < wire::kMessageBytes);
  w.settle();
  CHECK(Keepers::get(b, "pushed") == large);
}

TEST_CASE("versions go on above all that was ever seen, after a restart and after a power loss") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.advance(1s);
  for (int i = 0; i < 50; ++i) w.set(b, "x", std::to_string(i));
  w.settle();
  const auto before = w.set(a, "x", "a's");
  for (const bool power : {false, true}) {
    w.stop(a, power);
    w.start(a);
    const auto after = w.set(a, "x", "later");
    CHECK(after > before);
  }
  // A version that nobody has seen may be lost with the power, and then be given again.
  const auto lost = a.settings->change("x", BytesView("lost"), w.new_change());
  w.stop(a, true);
  w.start(a);
  CHECK(w.set(a, "x", "instead").counter == lost->counter);
  w.advance(20s);
  CHECK(Keepers::get(b, "x") == "instead");
}

TEST_CASE("a node that was away changes nothing before it has heard from another, or two seconds") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.advance(1s);
  w.stop(a);
  for (int i = 0; i < 50; ++i) w.set(b, "x", std::to_string(i));
  SECTION("the other is there") {
    w.start(a);
    CHECK_FALSE(a.settings->may_change(w.now, true));
    w.advance(50ms);
    CHECK(a.settings->may_change(w.now, true));
    w.set(a, "x", "newest");
    w.settle();
    CHECK(Keepers::get(b, "x") == "newest");
  }
  SECTION("the other is not") {
    w.stop(b);
    w.start(a);
    CHECK_FALSE(a.settings->may_change(w.now, true));
    w.advance(2s);
    CHECK(a.settings->may_change(w.now, true));
  }
}

TEST_CASE("a node that knows of no other changes its records at once") {
  Keepers w;
  auto& a = w.add();
  CHECK(a.settings->may_change(w.now, true));
  CHECK_FALSE(a.settings->may_change(w.now, false));
}

TEST_CASE("two nodes that change one record at once agree on one of the two values") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.advance(1s);
  const auto one = w.set(a, "x", "a's"), other = w.set(b, "x", "b's");
  CHECK(one.counter == other.counter);
  w.settle();
  CHECK(Keepers::get(a, "x") == (one < other ? "b's" : "a's"));
  CHECK(Keepers::get(a, "x") == Keepers::get(b, "x"));
}

TEST_CASE("a removed record does not come back with a node that was away, however long") {
  Keepers w;
  auto &a = w.add(), &b = w.add(), &c = w.add();
  w.set(a, "x", "old");
  w.advance(60s);
  w.stop(c);
  w.remove(b, "x");
  w.advance(24h);
  CHECK(a.settings->table().removed() == 1);  // it waits for c
  w.stop(a, true);                            // also over restarts
  w.start(a);
  auto& newcomer = w.add();
  w.advance(1h);
  CHECK(newcomer.settings->table().removed() == 1);
  // Whoever meets c first knows of the removal.
  w.stop(a);
  w.stop(b);
  w.start(c);
  CHECK(Keepers::get(c, "x") == "old");
  w.advance(1s);
  CHECK(Keepers::get(c, "x").empty());
  CHECK(Keepers::get(newcomer, "x").empty());
  w.start(a);
  w.start(b);
  w.advance(10min);
  for (const auto& one : w.all) {
    CHECK(Keepers::get(*one, "x").empty());
    CHECK(one->settings->table().removed() == 0);  // and now it is forgotten
  }
}

TEST_CASE("a retired node is neither waited for nor heard") {
  Keepers w;
  auto &a = w.add(), &b = w.add(), &c = w.add();
  w.set(a, "x", "old");
  w.advance(60s);
  w.stop(c);
  w.remove(a, "x");
  w.advance(1h);
  CHECK(a.settings->table().removed() == 1);
  w.set(b, std::string(kStoreNames) + c.id.hex(), "\xc2");
  w.advance(10min);
  CHECK(a.settings->table().removed() == 0);
  w.start(c);
  w.advance(10min);
  CHECK(Keepers::get(c, "x") == "old");
  CHECK(Keepers::get(a, "x").empty());
  CHECK(Keepers::get(b, "x").empty());
}

TEST_CASE("an old change that was on its way for hours does not bring a removed record back") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.advance(1s);
  w.set(a, "x", "old");
  const auto late = w.mail.at(0);
  w.settle();
  w.remove(a, "x");
  w.advance(10min);
  REQUIRE(b.settings->table().find("x") == nullptr);
  receive(w, b, late.from, late.message);
  CHECK(Keepers::get(b, "x").empty());
}

TEST_CASE("two clusters that were made apart keep what each of them had") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.cut(a, true);
  w.cut(b, true);
  w.advance(3s);
  for (int i = 0; i < 50; ++i) w.set(a, "a", std::to_string(i));
  w.remove(a, "a");
  w.set(a, "of-a", "1");
  w.advance(1min);
  w.set(b, "of-b", "2");
  w.cut(a, false);
  w.cut(b, false);
  w.advance(1min);
  CHECK(Keepers::get(b, "of-a") == "1");
  CHECK(Keepers::get(a, "of-b") == "2");
}

TEST_CASE("a repeated change does not undo what others have changed since") {
  Keepers w;
  auto& a = w.add();
  const auto change = w.new_change();
  const auto first = a.settings->change("x", BytesView("first"), change);
  w.end_turn(a);
  const auto second = w.set(a, "x", "second");
  w.stop(a, true);
  w.start(a);
  const auto again = a.settings->change("x", BytesView("first"), change);
  REQUIRE(again);
  CHECK(again->counter == first->counter);
  CHECK(again->counter < second.counter);
  CHECK(Keepers::get(a, "x") == "second");
}

TEST_CASE("counters that are absurdly high end no changes") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.advance(1s);
  for (const auto counter : {UINT64_MAX, limits::kSettingCounter, limits::kSettingStride * 2}) {
    receive(w, a, b.id, push("evil", counter, b.id, "v"));
  }
  CHECK(a.settings->refused() == 3);
  CHECK(Keepers::get(a, "evil").empty());
  CHECK(w.set(a, "x", "1").counter < 100);
  // The most that is believed, again and again, for an hour.
  for (int i = 0; i < 360; ++i) {
    receive(w, a, b.id,
            push("evil", a.settings->table().top() + limits::kSettingStride - 1, b.id, "v"));
    w.now += 10s;
    a.settings->tick(w.now);
    w.end_turn(a);
    w.mail.clear();
  }
  CHECK(w.set(a, "x", "2").counter < limits::kSettingCounter / 2'000'000);
  w.advance(3h);  // the other one is led on no faster
  CHECK(Keepers::get(b, "x") == "2");
}

TEST_CASE("only what is one is taken from a message, and damaged ones are counted") {
  Keepers w;
  auto &a = w.add(), &b = w.add();
  w.set(a, "x", "1");
  w.advance(1s);
  std::vector<Bytes> samples(4);
  encode(samples[0], wire::SettingDigest{1, 0, 5, 0});
  const wire::SettingRecord self{"self", 1, b.id, BytesView("v")};
  const wire::SettingRange range{1, 0, "a", "x", self, {{"b", {1, b.id, 3}}}};
  encode(samples[1], range);
  encode(samples[2], wire::SettingRecords{1, "x", {{"y", 4, b.id, BytesView("v")}}});
  encode(samples[3], wire::SettingChanges{{{"y", 4, b.id, {}}}});
  for (int i = 0; i < 20'000; ++i) {
    auto message = samples[w.random.below(samples.size())];
    for (auto n = 1 + w.random.below(3); n > 0; --n) {
      message[2 + w.random.below(message.size() - 2)] = static_cast<char>(w.random.next());
    }
    w.mail.push_back({b.id, a.id, message});
    w.deliver(w.mail.size() - 1);
    w.mail.clear();
  }
  CHECK(a.bad > 100);
  w.advance(5min);
  w.set(a, "after", "1");
  w.settle();
  CHECK(Keepers::get(b, "after") == "1");
}

TEST_CASE("wrong changes are refused with their reason") {
  Keepers w;
  auto& a = w.add();
  const Bytes most(limits::kSettingBytes, 'v');
  CHECK(a.settings->change("x", BytesView(most), w.new_change()));
  const Bytes more = most + "v";
  CHECK(a.settings->change("x", BytesView(more), w.new_change()).error().code == Code::kInvalid);
  CHECK(a.settings->change("x y", BytesView("v"), w.new_change()).error().code == Code::kInvalid);
  CHECK(a.settings->change("y", {}, w.new_change()).error().code == Code::kNotFound);
}

}  // namespace headrace
