// Very many keys or topics: no turn grows long, and work that is spread over turns ends right.
#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>

#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

QueueTablePtr table_of(const std::map<std::string, ParamSet>& queues) {
  std::vector<QueueSpec> specs;
  for (const auto& [name, options] : queues)
    REQUIRE(read_options(specs.emplace_back(QueueSpec{name}), options));
  return std::make_shared<QueueTable>(std::move(specs));
}

void finish_sweeps(Queues& queues) {
  for (int turn = 0; !queues.settled(); ++turn) {
    REQUIRE(turn < 1000);
    queues.advance({}, 0);
    queues.invariants();
  }
}

// Processor time of this process, so that other load on the machine does not count.
Millis time_taken(const std::function<void()>& work) {
  const auto began = std::clock();
  work();
  return Millis{(std::clock() - began) * 1000 / CLOCKS_PER_SEC};
}

// Does `first`, then runs turns until the owner is at rest. Returns the longest turn, without
// the time of the store, which has threads of its own in a node.
Millis longest_turn(OwnerWorld& w, const std::function<void()>& first) {
  auto longest = time_taken([&] {
    first();
    w.owner->end_turn(w.now);
  });
  while (w.owner->next_timer(w.now) <= w.now.mono) {
    longest = std::max(longest, time_taken([&] {
                         w.owner->tick(w.now);
                         w.owner->end_turn(w.now);
                       }));
    w.settle();
  }
  w.settle();
  return longest;
}

// Zero under a sanitizer, which has its own allocator.
std::size_t heap_bytes() {
  const auto heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

std::string key_of_16_bytes(std::uint64_t job) {
  return "order-" + std::to_string(1'000'000'000 + job);
}

}  // namespace

TEST_CASE("A job with its own ordering key takes less than 400 bytes") {
  constexpr std::size_t kJobs = 20'000;
  Queues queues(table_of({}));
  const auto before = heap_bytes();
  for (std::uint64_t job = 1; job <= kJobs; ++job)
    queues.push(queues.admit({"bill.send", 4, "", key_of_16_bytes(job)}), {job, job});
  CHECK(heap_bytes() - before < 400 * kJobs);
  CHECK(sizeof(Lane) + sizeof(Group) <= 240);
  queues.invariants();
}

TEST_CASE("Unique keys take about the memory that counts for their limit") {
  constexpr std::size_t kJobs = 20'000;
  const bool has_window = GENERATE(false, true);
  const auto until = has_window ? StoreTime::max() - Micros{1} : StoreTime::max();
  OwnerWorld w;
  Journal journal({});
  UniqueKeys keys(journal);
  const auto name = [](std::uint64_t job) {
    return UniqueKeys::name_of("bill.send", key_of_16_bytes(job));
  };
  const auto before = heap_bytes();
  for (std::uint64_t job = 1; job <= kJobs; ++job)
    keys.hold(w.now, name(job), {{}, job, Level::kMemory, until});
  CHECK(heap_bytes() - before < UniqueKeys::bytes_of(name(1)) * kJobs * 11 / 10);
  CHECK(UniqueKeys::bytes_of(name(1)) * 10'000'000 < limits::kUniqueBytes);

  CHECK_FALSE(keys.has_keys_below(1));
  CHECK(keys.has_keys_below(2) == !has_window);
  std::uint64_t last = 100;
  keys.each_with_window(name(last), [&](std::string_view, const UniqueKeys::Holder& holder) {
    return holder.number == ++last;
  });
  CHECK(last == (has_window ? kJobs : 100));
}

// HEADRACE_KEYS=1000000 is the full size.
TEST_CASE("No turn grows with the number of keys or topics") {
  constexpr std::size_t kBatch = 2500;
  const char* wanted = std::getenv("HEADRACE_KEYS");  // NOLINT(concurrency-mt-unsafe)
  const std::size_t count = wanted != nullptr ? std::stoul(wanted) : 8 * kBatch;
  const bool as_topics = GENERATE(false, true);
  OwnerWorld w;
  std::map<std::string, ParamSet> queues{{"bills", {{"topics", "bill.>"}, {"type", "keyed"}}}};
  w.owner->set_queues(w.now, table_of(queues));
  std::vector<Millis> adds;
  for (std::size_t added = 0; added < count;) {
    std::vector<NewJob> jobs(kBatch, spec("bill.send"));
    for (NewJob& job : jobs)
      (as_topics ? job.topic : job.extras.edit().key) += "_" + std::to_string(added++);
    adds.push_back(time_taken([&] {
      w.begin_add(++w.last_add, std::move(jobs));
      w.owner->end_turn(w.now);
    }));
    w.settle();
  }
  std::ranges::sort(adds);
  // The second term is for builds without optimization, or with sanitizers.
  const auto limit = std::max(Millis{50}, 3 * adds[adds.size() / 2]);
  const auto check = [&](const char* what, Millis longest) {
    INFO(what << (as_topics ? ", topics: " : ", keys: ") << longest.count() << " ms");
    CHECK(longest <= limit);
  };
  if (wanted != nullptr) check("adding", adds.back());

  std::vector<ConsumerAdvert> adverts{{1, "bill.>", 1}};
  for (ConsumerNumber number = 2; number < 200; ++number)
    adverts.push_back({number, "other." + std::to_string(number), 1});
  check("a worker starts", longest_turn(w, [&] {
          w.owner->consumers().set_consumers(w.now, node_id(2), 1000, adverts);
        }));

  QueueView view;
  const auto look = [&] {
    w.owner->statistics().view(w.now, "bills",
                               [&](Result<QueueView> seen) { view = std::move(seen).value(); });
  };
  check("info", longest_turn(w, look));
  REQUIRE(view.queues.size() == 1);
  CHECK(view.queues[0].figures.queued == count);
  CHECK(view.queues[0].figures.unconsumed == 0);

  const auto change = [&] { w.owner->set_queues(w.now, table_of(queues)); };
  queues["mail"] = {{"topics", "mail.>"}};
  check("a queue is made", longest_turn(w, change));
  queues["bills"].set("type", "ordered");
  check("the type changes", longest_turn(w, change));
  queues["bills"].set("overflow", "drop_oldest").set("max_length", count - 10);
  check("the oldest are dropped", longest_turn(w, change));
  CHECK(w.ends.size() == 10);

  check("the worker ends",
        longest_turn(w, [&] { w.owner->consumers().set_consumers(w.now, node_id(2), 1000, {}); }));
  longest_turn(w, look);
  CHECK(view.queues.at(0).figures.unconsumed == count - 10);
  std::uint64_t by_topic = 0;
  for (const auto& topic : view.queues.at(0).topics) by_topic += topic.figures.queued;
  CHECK(by_topic == count - 10);
}

TEST_CASE("A feed offers nothing until it has all of its topics, then the most urgent job") {
  Queues queues(table_of({}));
  const std::uint64_t count = 2 * Queues::kSlice;
  for (std::uint64_t job = 1; job <= count; ++job)
    queues.push(queues.admit({"a." + std::to_string(job), 1}), {job, job});
  queues.push(queues.admit({"a.z", 9}), {count + 1, count + 1});
  const auto pattern = *TopicPattern::parse("a.>");
  ReadySet* ready_set = &queues.open_ready_set(queues.all().front(), pattern);
  queues.advance({}, 0);
  CHECK(queues.offered(*ready_set) == 0);
  if (GENERATE(false, true)) {
    queues.close_ready_set(*ready_set);
    ready_set = &queues.open_ready_set(queues.all().front(), pattern);
  }
  finish_sweeps(queues);
  CHECK(queues.ready_sets() == 1);
  CHECK(queues.offered(*ready_set) == count + 1);
  CHECK(Queues::next(*ready_set).topic == "a.z");
}

TEST_CASE("Jobs come, go and keep their order while their queues change shape") {
  Random random(GENERATE(1U, 2U));
  const bool as_topics = GENERATE(false, true);
  Queues queues(table_of({}));
  std::map<std::uint64_t, Lane*> waiting;
  std::uint64_t last = 0;
  const auto add = [&] {
    const auto name = std::to_string(random.below(4 * Queues::kSlice));
    const auto priority = static_cast<std::uint8_t>(random.below(2));
    Lane& lane = as_topics ? queues.admit({"a." + name, priority})
                           : queues.admit({"a.b", priority, {}, name});
    ++last;
    queues.push(*(waiting[last] = &lane), {last, last});
  };
  for (std::size_t i = 0; i < 2 * Queues::kSlice; ++i) add();
  queues.open_ready_set(queues.all().front(), *TopicPattern::parse("*"));
  for (const char* type : {"keyed", "round_robin", "ordered"}) {
    const char* name = random.chance(0.5) ? "one" : "two";
    queues.follow(table_of({{name, {{"topics", "a.>"}, {"type", type}}}}));
    REQUIRE_FALSE(queues.settled());
    CHECK(queues.room(queues.of(queues.table()->of("a.b", {}))) == 0);
    for (int i = 0; i < 600; ++i) {
      add();
      const auto gone = waiting.lower_bound(random.below(last));
      queues.remove(*gone->second, gone->first);
      queues.finish(*gone->second);
      waiting.erase(gone);
    }
    queues.forget_idle([](const Lane&) {});
  }
  Queue& queue = queues.of(queues.table()->of("a.b", {}));
  ReadySet& ready_set = queues.open_ready_set(queue, *TopicPattern::parse("*"));
  finish_sweeps(queues);
  for (const Queue& any : queues.all()) {
    CHECK(any.unfinished == (&any == &queue ? waiting.size() : 0));
    CHECK(any.groups.size() == (&any == &queue ? 1 : 0));
  }
  for (const auto& [job, lane] : waiting) {
    REQUIRE(queues.offered(ready_set) == 1);
    REQUIRE(queues.start(Queues::next(ready_set)).job == job);
    REQUIRE(queues.offered(ready_set) == 0);
    queues.stop(*lane);
    queues.finish(*lane);
  }
}

TEST_CASE("Jobs that are removed behind a waiting one keep no memory") {
  PlaceList list;
  list.push({1, 1});
  for (std::uint64_t job = 2; job < 20'000; ++job) {
    list.push({job, job});
    if (job >= 1002) list.remove(job - 1000);
  }
  CHECK(list.size() == 1001);
  CHECK(list.removal_marks() < 5);
  CHECK(list.packed_bytes() < 100);
}

TEST_CASE("A list of places keeps its order through removals anywhere") {
  Random random(GENERATE(range(1U, 10U)));
  PlaceList list;
  std::deque<Place> plain;
  std::set<std::uint64_t> used;
  std::uint64_t place = 1'000'000, step = 1, behind = 0;
  for (int i = 0; i < 2000; ++i) {
    if (random.chance(0.1)) step = random.below(5);
    if (random.chance(0.1)) behind = random.chance(0.5) ? 0 : random.below(100'000);
    if (plain.empty() || random.chance(i % 1000 < 500 ? 0.8 : 0.3)) {
      place += step;
      if (used.insert(place - behind).second)
        list.push(plain.emplace_back(Place{place, place - behind}));
    } else if (random.chance(0.7)) {
      const auto gone = plain.begin() + static_cast<std::ptrdiff_t>(random.below(plain.size()));
      list.remove(gone->job);
      plain.erase(gone);
    } else {
      REQUIRE(list.pop() == plain.front());
      random.chance(0.3) ? list.put_back(plain.front()) : plain.pop_front();
    }
    std::deque<Place> walked;
    for (PlaceList::Walk walk(list); i % 10 == 0 && walk.more();) walked.push_back(walk.next());
    REQUIRE((i % 10 != 0 || walked == plain));
  }
}

}  // namespace headrace::job
