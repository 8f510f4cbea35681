// What a node remembers for the console: counts by topic, samples and links.
#include <string>

#include "core/peer/activity_log.h"
#include "core/topic/topic_counters.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

std::map<std::string, TopicActivity> counted_topics(const TopicCounters& counters) {
  std::vector<TopicActivity> rows;
  counters.list(rows);
  std::map<std::string, TopicActivity> by_topic;
  for (const TopicActivity& row : rows) by_topic[row.topic] = row;
  return by_topic;
}

}  // namespace

TEST_CASE("the recent counts of a topic cover this period and the previous period") {
  TopicCounters counters;
  for (const std::uint64_t events : {1U, 10U, 100U}) {
    counters.begin_period();
    counters.of("a").published += events;
  }
  const auto row = counted_topics(counters).at("a");
  CHECK(row.total.published == 111);
  CHECK(row.recent.published == 110);
}

TEST_CASE("topics beyond the limit share a row until silent topics give way") {
  TopicCounters counters;
  TopicCounters::Slot busy;
  TopicCounters::Slot late;
  for (std::size_t i = 1; i < limits::kCountedTopics; ++i)
    ++counters.of("silent." + std::to_string(i)).published;
  ++counters.of("busy", busy).published;
  CHECK_FALSE(counted_topics(counters).contains(""));
  for (int period = 0; period < 3; ++period) {
    ++counters.of("busy", busy).published;
    ++counters.of("late", late).published;
    CHECK(counted_topics(counters).size() == limits::kCountedTopics + 1);
    counters.begin_period();
  }
  ++counters.of("busy", busy).published;
  ++counters.of("late", late).published;
  const auto rows = counted_topics(counters);
  CHECK(rows.size() == 3);
  CHECK(rows.at("busy").total.published == 5);
  CHECK(rows.at("late").total.published == 1);
  CHECK(rows.at("").recent.published == 1);
  CHECK(counters.sum().published == limits::kCountedTopics - 1 + 5 + 4);
}

TEST_CASE("the history reaches back an hour and is bounded") {
  ActivityLog log;
  MonoTime now{};
  for (std::uint64_t i = 0; i <= limits::kHistorySamples; ++i) {
    now = log.next_sample();
    log.record(now, {.events = {.published = i}}, {});
  }
  call::NodeHistory history;
  REQUIRE(
      call::from_bytes(call::to_bytes(log.history(now, {.events = {.published = 999}})), history));
  CHECK(history.samples.size() == limits::kHistorySamples + 1);
  CHECK(history.samples.front().events.published == 1);
  CHECK(history.samples.front().age > std::chrono::hours{1});
  CHECK(history.samples.back().events.published == 999);
}

TEST_CASE("a link counts only recent traffic, and nothing that was stored before the start") {
  const auto node = NodeId::from_halves(0, 2);
  const auto sent = [&](std::uint64_t events) {
    return call::LinkTotals{{node, {.durable_events_sent = events}}};
  };
  ActivityLog log;
  log.record(log.next_sample(), {}, sent(500));
  CHECK(log.recent_links(sent(500)).empty());
  log.record(log.next_sample(), {}, sent(510));
  log.record(log.next_sample(), {}, sent(530));
  CHECK(log.recent_links(sent(533)) ==
        std::vector<call::LinkCounts>{{.node = node, .durable_events_sent = 23}});
  CHECK(log.recent_span(log.next_sample()) == 2 * limits::kActivityPeriod);
  CHECK(log.recent_links(sent(4)).empty());  // The stream was removed and made again.
}

TEST_CASE("a node samples its counters without being asked") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  w.meet();
  for (int second = 0; second < 25; ++second) w.advance(Millis{1'000});
  const auto call = w.next_call();
  owner.peer->ask(w.now, call, call::ReadHistory{}, kNever);
  w.settle();
  call::NodeHistory history;
  REQUIRE(call::from_bytes(std::get<Bytes>(owner.answers.at(call).value()), history));
  REQUIRE(history.samples.size() >= 4);
  CHECK(history.samples.front().age >= Millis{20'000});
}

TEST_CASE("an owner stores the counts of each queue, and writes nothing for them while idle") {
  JobWorld w;
  const auto totals = [&](const std::string& queue) {
    call::QueueHistory history;
    REQUIRE(call::from_bytes(w.request(call::ReadQueueHistory{.queue = queue}).value(), history));
    call::HistoryCounts sum;
    for (const auto& span : history.resolutions.at(0).spans) sum.append(span.counts);
    return sum;
  };
  const auto idle_commits = [&] {
    for (int second = 0; second < 30; ++second) w.advance(Millis{1'000});
    const auto before = w.owner.synced;
    for (int second = 0; second < 60; ++second) w.advance(Millis{1'000});
    return w.owner.synced - before;
  };
  w.meet();
  w.set({{"suspended", true}}, "held");
  NewJob held = new_job();
  held.extras.edit().queue = "held";
  w.add_jobs(3, held);
  w.add_jobs(1);
  w.finish(w.worker(), 0);
  CHECK(idle_commits() == 0);
  REQUIRE(w.restart(w.owner));
  CHECK(idle_commits() == 0);
  CHECK(totals("") == call::HistoryCounts{.succeeded = 1, .waiting = 3});
  CHECK(totals("default") == call::HistoryCounts{.succeeded = 1});
  CHECK(totals("held") == call::HistoryCounts{.waiting = 3});
}

}  // namespace headrace
