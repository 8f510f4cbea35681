// Several programs or files that declare one schedule.
#include "tests/unit/peer/schedule_world.h"

namespace headrace {
namespace {

struct DeclarerWorld : ScheduleWorld {
  Declarer by{.kind = DeclaredBy::kProgram, .source = "/srv/app", .host = "host"};

  void declare(TestPeer& at, const std::string& when) {
    const auto what = to_definition({{when}, JobSpec{"work"}}).value();
    REQUIRE(call_at(at, call::ChangeSchedule{ScheduleHow::kSet, "s", next_id(), by, what}));
  }
  // Without waiting for the answer.
  void begin_prune(TestPeer& at) {
    at.peer->ask(now, next_call(), call::ChangeSchedule{ScheduleHow::kPrune, "", next_id(), by},
                 kNever);
  }
  void close(TestPeer& one) {
    one.peer->leave(now);
    settle();
    one.cut = true;
  }
  std::string when() {
    const auto answer = call_at(home, call::ViewSchedules{"s"});
    return answer ? answer->rows.at(0).definition.when.at(0) : "removed";
  }
  wire::ChangeId next_id() { return wire::ChangeId::from_halves(7, next_call()); }
};

TEST_CASE("A running program's declaration wins over that of one that has ended") {
  const bool has_store = GENERATE(false, true);
  const auto lifetime = GENERATE(0s, 10s);  // the first ends before its advert is out
  DeclarerWorld w;
  TestPeer& running = w.add(2, has_store);
  TestPeer& old = w.add(3, has_store);
  w.meet();
  w.declare(running, "daily 05:00");
  w.advance(1s);
  w.declare(old, "daily 03:00");
  w.advance(lifetime);
  CHECK(w.when() == "daily 03:00");
  w.close(old);
  w.advance(4s);
  CHECK(w.when() == "daily 05:00");
}

TEST_CASE("A declaration stays while any instance that makes it runs") {
  DeclarerWorld w;
  TestPeer& old = w.add(2, false);
  TestPeer& first = w.add(3, false);
  TestPeer& second = w.add(4, false);
  w.meet();
  w.declare(old, "daily 03:00");
  w.declare(first, "daily 05:00");
  w.declare(second, "daily 05:00");
  w.close(first);
  for (int i = 0; i < 20; ++i) {
    w.advance(500ms);
    REQUIRE(w.when() == "daily 05:00");
  }
}

TEST_CASE("A running program undoes nothing that an operator has done") {
  DeclarerWorld w;
  TestPeer& running = w.add(2, false);
  TestPeer& old = w.add(3, false);
  w.meet();
  w.declare(running, "daily 05:00");
  w.declare(old, "daily 03:00");
  w.close(old);
  const bool removes = GENERATE(true, false);
  REQUIRE((removes ? w.change(ScheduleHow::kRemove, "s") : w.set({{"daily 04:00"}})));
  w.advance(10s);
  CHECK(w.when() == (removes ? "removed" : "daily 04:00"));
}

TEST_CASE("A schedule that two files drop is ended, in whatever order they are read") {
  const bool same_file = GENERATE(true, false), home_first = GENERATE(true, false);
  const auto apart = GENERATE(0ms, 500ms, 950ms, 1050ms, 3000ms);
  const bool adverts_are_late = GENERATE(true, false);
  CAPTURE(same_file, home_first, apart, adverts_are_late);
  DeclarerWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  const auto as_file_of = [&](const TestPeer& one) {
    w.by = {DeclaredBy::kFile, "node.toml", {}, {}, same_file ? "host" : one.peer->config().name};
  };
  for (auto* one : {&w.home, &other}) {
    as_file_of(*one);
    w.declare(*one, "@daily");
  }
  w.advance(4s);
  w.loses = [&](BytesView message) {
    return adverts_are_late && kind_of(message) >= wire::Kind::kAdvertGet &&
           kind_of(message) <= wire::Kind::kAdvertEdits;
  };
  for (auto* one : {home_first ? &w.home : &other, home_first ? &other : &w.home}) {
    as_file_of(*one);
    w.begin_prune(*one);
    w.advance(apart);
  }
  w.advance(1200ms);
  w.loses = {};
  CHECK(w.until([&] { return w.when() == "removed"; }));
}

TEST_CASE("A daemon ends what its file has dropped while the other reader of the file is down") {
  DeclarerWorld w;
  TestPeer& other = w.add(2, true);
  w.meet();
  w.by.kind = DeclaredBy::kFile;
  w.declare(other, "@daily");
  w.advance(1s);
  w.declare(w.home, "@daily");
  w.advance(4s);
  w.close(other);
  w.begin_prune(w.home);
  w.advance(2s);
  CHECK(w.when() == "removed");
}

TEST_CASE("A schedule that an old instance has left to a new one can be pruned by the next") {
  DeclarerWorld w;
  TestPeer& old = w.add(2, false);
  TestPeer& running = w.add(3, false);
  TestPeer& next = w.add(4, false);
  w.meet();
  w.declare(old, "@daily");
  w.declare(running, "@daily");
  w.advance(4s);
  w.close(old);
  w.begin_prune(next);
  w.advance(5s);
  REQUIRE(w.when() == "@daily");
  w.close(running);
  w.begin_prune(next);
  w.advance(2s);
  CHECK(w.when() == "removed");
}

}  // namespace
}  // namespace headrace
