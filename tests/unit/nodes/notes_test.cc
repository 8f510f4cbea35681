#include "nodes/runtime/notes.h"

#include <unistd.h>

#include <catch2/catch.hpp>
#include <cstdio>
#include <cstdlib>
#include <stdexcept>
#include <thread>
#include <vector>

#include "nodes/threads/clock.h"
#include "tests/unit/nodes/support.h"

using namespace headrace;
using namespace headrace::runtime;
using namespace headrace::test;

namespace {

using Texts = std::vector<std::string>;

constexpr MonoTime kStart{std::chrono::hours(1)};

// What `body` has written to standard error.
template <typename Body>
std::string printed(Body body) {
  std::FILE* const file = std::tmpfile();
  const int before = ::dup(STDERR_FILENO);
  ::dup2(::fileno(file), STDERR_FILENO);
  body();
  ::dup2(before, STDERR_FILENO);
  ::close(before);
  std::rewind(file);
  std::string text(10'000, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file));
  std::fclose(file);
  return text;
}

struct Fixture {
  NodeOptions options{.name = "n"};
  Workers workers{1};
  Workers::Reservation thread = workers.reserve(1).value();
  Notes notes{workers, options};
  Slot<Texts> told{};

  ~Fixture() {
    notes.close(kNever);
    workers.close();
  }
  void take_all() {
    options.note = [this](const NodeNote& note) {
      told.change([&](Texts& all) { all.push_back(note.text); });
    };
  }
  void warn(const std::string& text, MonoTime now = kStart) {
    notes.add(LogCode::warning("test.warning"), text, now);
  }
};

}  // namespace

TEST_CASE("a note carries the level and the name of its code") {
  Fixture fixture;
  std::vector<std::pair<NoteLevel, std::string>> told;
  fixture.options.note = [&](const NodeNote& note) { told.emplace_back(note.level, note.code); };
  fixture.notes.add(LogCode::info("test.routine"), "text", kStart);
  fixture.notes.add(LogCode::warning("test.problem"), "text", kStart);
  fixture.notes.close(kNever);
  CHECK(told == decltype(told){{NoteLevel::kInformation, "test.routine"},
                               {NoteLevel::kWarning, "test.problem"}});
}

TEST_CASE("notes wait for the program's function, and nobody waits for them") {
  Fixture fixture;
  Slot<bool> go;
  Texts told;
  fixture.options.note = [&](const NodeNote& note) {
    go.wait([](bool may) { return may; });
    told.push_back(note.node + " " + note.text);
  };
  for (const auto* text : {"first", "second", "third"}) fixture.warn(text);
  go.change([](bool& may) { may = true; });
  fixture.notes.close(kNever);
  CHECK(told == Texts{"n first", "n second", "n third"});
}

TEST_CASE(
    "of a flood of notes as many are told as a second may have, and how many more there were") {
  Fixture fixture;
  fixture.take_all();
  const auto count = [&] { return fixture.told.get().size(); };
  for (std::size_t i = 0; i < Notes::kMost; ++i) fixture.warn("a");
  REQUIRE(eventually([&] { return count() == Notes::kMost; }));
  fixture.warn("one too many");
  const auto later = kStart + std::chrono::seconds(1);
  fixture.warn("b", later);
  REQUIRE(eventually([&] { return count() == Notes::kMost + 2; }));
  const auto told = fixture.told.get();
  CHECK(told[Notes::kMost - 1] == "a");
  CHECK(told[Notes::kMost] == "log messages dropped because too many arrived at once: 1");
  CHECK(told[Notes::kMost + 1] == "b");
}

TEST_CASE("notes that the program's function does not take in time go to standard error") {
  Fixture fixture;
  Slot<int> taken;
  Slot<bool> go;
  fixture.options.note = [&](const NodeNote&) {
    taken.change([](int& count) { ++count; });
    go.wait([](bool may) { return may; });
  };
  fixture.warn("taken");
  REQUIRE(taken.wait([](int count) { return count == 1; }));
  fixture.warn("left");
  const auto text = printed([&] {
    fixture.notes.close(mono_now() + Millis{20});
    fixture.warn("late");
  });
  go.change([](bool& may) { may = true; });
  CHECK(text == "headrace n: left\nheadrace n: late\n");
  fixture.workers.close();
  CHECK(taken.get() == 1);
}

TEST_CASE("a note is not lost with an exception of the program's function, which is told, too") {
  Fixture fixture;
  fixture.options.note = [](const NodeNote&) { throw std::runtime_error("no room"); };
  const auto text = printed([&] {
    fixture.warn("the store failed");
    fixture.notes.close(kNever);
  });
  CHECK(text == "headrace n: the store failed\nheadrace n: the log callback threw: no room\n");
}

TEST_CASE("without a function warnings are printed, and information if HEADRACE_LOG asks for it") {
  ::unsetenv("HEADRACE_LOG");
  const auto print_both = [] {
    return printed([] {
      Fixture fixture;
      fixture.warn("warning");
      fixture.notes.add(LogCode::info("test.info"), "met", kStart);
      fixture.notes.close(kNever);
    });
  };
  CHECK(print_both() == "headrace n: warning\n");
  ::setenv("HEADRACE_LOG", "1", 1);
  CHECK(print_both() == "headrace n: warning\nheadrace n: met\n");
  ::unsetenv("HEADRACE_LOG");
}

TEST_CASE("a flood of routine notes hides no warning, and a program gets no debug notes") {
  Fixture fixture;
  fixture.take_all();
  fixture.notes.add(LogCode::debug("test.detail"), "detail", kStart);
  for (std::size_t i = 0; i < 2 * Notes::kMost; ++i)
    fixture.notes.add(LogCode::info("test.routine"), "routine", kStart);
  fixture.warn("problem");
  fixture.notes.close(kNever);
  CHECK(fixture.told.get().front() == "routine");
  CHECK(fixture.told.get().back() == "problem");
}
