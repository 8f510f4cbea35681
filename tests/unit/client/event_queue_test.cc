#include "headrace/event_queue.h"

#include <catch2/catch.hpp>

#include "headrace/limits/clients.h"

using namespace headrace;

TEST_CASE("a subscription that nobody empties keeps the oldest events up to its limit") {
  client::EventQueue queue;
  constexpr std::size_t kHalf = limits::kClientEventBytes / 2;
  for (std::uint64_t seq = 1; seq <= 3; ++seq) {
    ClientEvent event;
    event.seq = seq;
    queue.push(std::move(event), kHalf);
  }
  CHECK(queue.dropped() == 1);
  CHECK(queue.next(Millis{0}).value()->seq == 1);
  CHECK(queue.next(Millis{0}).value()->seq == 2);
  CHECK_FALSE(queue.next(Millis{0}).value().has_value());
}

TEST_CASE("an event larger than the limit still fits where nothing waits") {
  client::EventQueue queue;
  queue.push({}, limits::kClientEventBytes + 1);
  CHECK(queue.dropped() == 0);
  CHECK(queue.next(Millis{0}).value().has_value());
}

TEST_CASE("a closed subscription hands out what it has, then says so") {
  client::EventQueue queue;
  queue.push({}, 1);
  queue.close();
  CHECK(queue.next(Millis{0}).value().has_value());
  CHECK(queue.next(Millis{0}).error().code == Code::kClosed);
}

TEST_CASE("a subscription drops what its overflow says") {
  const auto take = [](client::EventQueue& queue) {
    std::vector<std::uint64_t> seqs;
    while (const auto event = queue.next(Millis{0}).value()) seqs.push_back(event->seq);
    return seqs;
  };
  const auto fill = [](client::EventQueue& queue) {
    for (std::uint64_t seq = 1; seq <= 5; ++seq) {
      ClientEvent event;
      event.topic = seq % 2 == 0 ? "even" : "odd";
      event.seq = seq;
      queue.push(std::move(event), 10);
    }
  };
  client::EventQueue newest(Overflow::kDropNewest, 3);
  fill(newest);
  CHECK(take(newest) == std::vector<std::uint64_t>{1, 2, 3});
  client::EventQueue oldest(Overflow::kDropOldest, 3);
  fill(oldest);
  CHECK(oldest.dropped() == 2);
  CHECK(take(oldest) == std::vector<std::uint64_t>{3, 4, 5});
  client::EventQueue latest(Overflow::kKeepLatest);
  fill(latest);
  CHECK(latest.dropped() == 3);
  CHECK(take(latest) == std::vector<std::uint64_t>{5, 4});
}

TEST_CASE("a buffer wakes its reader once after a poll has found it empty") {
  EventQueue queue;
  int woken = 0;
  queue.watch([&] { ++woken; });
  CHECK_FALSE(queue.poll().value().has_value());
  queue.push({}, 1);
  queue.push({}, 1);
  CHECK(woken == 1);
  CHECK(queue.poll().value().has_value());
  CHECK(queue.poll().value().has_value());
  CHECK_FALSE(queue.poll().value().has_value());
  queue.close();
  CHECK(woken == 2);
  CHECK(queue.poll().error().code == Code::kClosed);
}

TEST_CASE("a full buffer with backpressure asks for a pause and drops nothing") {
  EventQueue queue(Overflow::kDropNewest, 2, EventQueue::Backpressure::kAlways);
  queue.push({}, 1);
  CHECK_FALSE(queue.pause());
  queue.push({}, 1);
  CHECK(queue.must_pause());
  CHECK(queue.pause());
  CHECK(queue.stop_pausing());
  queue.push({}, 1);
  CHECK_FALSE(queue.must_pause());
  CHECK(queue.dropped() == 0);
}
