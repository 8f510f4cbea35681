// The last events of topics, and what a registration remembers of those it was offered.
#include "core/event/retained_events.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <string>
#include <vector>

#include "core/event/registration/latest_seen.h"
#include "headrace/limits/events.h"
#include "headrace/limits/shares.h"

using namespace headrace;

namespace {

void put(RetainedEvents& retained, std::string_view topic, std::string_view payload,
         std::string_view holder = {}) {
  wire::EventMessage event;
  event.topic = topic;
  event.payload = payload;
  retained.put(event, {}, holder);
}

// Without the tombstones, the oldest first.
std::vector<const wire::EventMessage*> values(const RetainedEvents& retained) {
  auto numbers = retained.candidates_for("*");
  std::ranges::sort(numbers);
  std::vector<const wire::EventMessage*> events;
  for (const auto number : numbers) {
    if (const auto& event = retained.find(number)->event; !event.payload.empty()) events.push_back(&event);
  }
  return events;
}

std::vector<std::string> kept(const RetainedEvents& retained) {
  std::vector<std::string> payloads;
  for (const auto* event : values(retained)) payloads.emplace_back(event->payload);
  return payloads;
}

}  // namespace

TEST_CASE("the last event of a topic is kept until an empty one takes it away") {
  RetainedEvents retained;
  put(retained, "a", "1");
  put(retained, "b", "2");
  put(retained, "a", "3");
  CHECK(kept(retained) == std::vector<std::string>{"2", "3"});
  put(retained, "b", {});
  put(retained, "c", {});
  CHECK(kept(retained) == std::vector<std::string>{"3"});
}

TEST_CASE("tombstones have their own limit, and displace no value") {
  RetainedEvents retained;
  put(retained, "price", "1");
  for (std::size_t i = 0; i <= limits::kRetainedTopics; ++i) put(retained, "job." + std::to_string(i), {});
  CHECK(kept(retained) == std::vector<std::string>{"1"});
  CHECK(retained.candidates_for("job").size() == limits::kRetainedTopics);
  CHECK(retained.candidates_for("job.0").empty());
}

TEST_CASE("what was published longest ago makes room for others") {
  RetainedEvents many;
  for (std::size_t i = 0; i <= limits::kRetainedTopics; ++i) {
    const auto text = std::to_string(i);
    put(many, text, text);
  }
  CHECK(values(many).size() == limits::kRetainedTopics);
  CHECK(values(many).front()->payload == "1");

  RetainedEvents large;
  const Bytes quarter(limits::kRetainedBytes / 4 - sizeof(EventParcel) - 1, 'x');  // with a topic of one letter
  for (const auto* topic : {"a", "b", "c", "d"}) put(large, topic, quarter);
  CHECK(values(large).size() == 4);
  put(large, "e", "x");
  CHECK(values(large).size() == 4);
  CHECK(values(large).front()->topic == "b");
}

TEST_CASE("A limited credential beyond its share displaces only events of limited credentials") {
  RetainedEvents retained;
  put(retained, "price", "first");
  const auto fill = [&](const std::string& holder, std::size_t topics) {
    for (std::size_t i = 0; i < topics; ++i)
      put(retained, holder + std::to_string(i), holder + std::to_string(i), holder);
  };
  fill("a", limits::kCredentialRetainedTopics);
  CHECK(kept(retained).at(1) == "a0");
  fill("a", limits::kCredentialRetainedTopics + 1);
  CHECK(kept(retained).at(1) == "a1");
  CHECK(values(retained).size() == 1 + limits::kCredentialRetainedTopics);

  for (const char* holder : {"b", "c", "d", "e"}) fill(holder, limits::kCredentialRetainedTopics);
  CHECK(values(retained).size() == 1 + limits::kRetainedTopics * 3 / 4);
  CHECK(kept(retained).front() == "first");

  RetainedEvents large;
  put(large, "price", "first");
  const Bytes half(limits::kCredentialRetainedBytes / 2 - sizeof(EventParcel) - 1, 'x');
  for (const auto* topic : {"a", "b"}) put(large, topic, half, "hall");
  CHECK(values(large).size() == 3);
  put(large, "c", "x", "hall");
  CHECK(values(large).size() == 3);
  CHECK(values(large).front()->topic == "price");
}

TEST_CASE("only the topics under a pattern's first words are candidates for it") {
  RetainedEvents retained;
  for (const char* topic : {"a", "a.b", "a.b.c", "a-b", "ab", "b.a"}) put(retained, topic, topic);
  const auto candidates = [&](std::string_view pattern) {
    std::string topics;
    for (const auto number : retained.candidates_for(pattern))
      topics += std::string(retained.find(number)->event.topic) + ' ';
    return topics;
  };
  CHECK(candidates("a") == "a a.b a.b.c ");
  CHECK(candidates("a.b.>") == "a.b.c ");
  CHECK(candidates("a.*.c") == "a.b a.b.c ");
  CHECK(candidates("c").empty());
  CHECK(retained.candidates_for("*").size() == 6);
}

TEST_CASE("a registration knows what it was offered, by topic and publisher") {
  const auto id = [](std::uint64_t publisher, std::uint64_t seq) {
    return EventId::from_halves(publisher, seq);
  };
  LatestSeen seen;
  CHECK_FALSE(seen.has("a", id(1, 5)));
  seen.note("a", id(1, 5));
  CHECK(seen.has("a", id(1, 4)));
  CHECK(seen.has("a", id(1, 5)));
  CHECK_FALSE(seen.has("a", id(1, 6)));
  CHECK_FALSE(seen.has("a", id(2, 5)));
  CHECK_FALSE(seen.has("b", id(1, 5)));
  for (std::uint64_t n = 1; n <= limits::kLatestSeen; ++n) seen.note(std::to_string(n), id(3, n));
  CHECK_FALSE(seen.has("a", id(1, 5)));
  CHECK(seen.has("60000", id(3, 60'000)));
}
