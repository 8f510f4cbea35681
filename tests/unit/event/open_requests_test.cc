// Requests that wait: when they are over, and with what.
#include "core/event/open_requests.h"

#include <catch2/catch.hpp>
#include <optional>

#include "headrace/limits/events.h"

using namespace headrace;

namespace {

using Answers = Result<std::vector<RawAnswer>>;
using Answer = wire::EventExtras::Answer;

const NodeId kOne = NodeId::from_halves(0, 1), kTwo = NodeId::from_halves(0, 2),
             kThree = NodeId::from_halves(0, 3);
constexpr MonoTime kSoon{Millis{1'000}};

struct Asked {
  explicit Asked(bool all, std::vector<NodeId> nodes = {kOne, kTwo},
                 std::shared_ptr<EventParcel> parcel = nullptr) {
    requests.open(7, {"a.b", all, std::move(nodes), std::move(parcel), kSoon, {}});
  }
  void say(const NodeId& node, const Answer& answer, BytesView payload = {}) {
    requests.take(node, answer, {}, payload);
  }
  std::optional<Answers> over() {
    auto over = requests.take_over();
    if (over.empty()) return {};
    REQUIRE(over.size() == 1);
    return std::move(over.front().answers);
  }
  OpenRequests requests;
};

std::shared_ptr<EventParcel> missed(std::uint32_t nodes) {
  auto parcel = std::make_shared<EventParcel>(wire::EventMessage{});
  parcel->dropped = nodes;
  return parcel;
}

}  // namespace

TEST_CASE("the first answer ends a request for one, and later ones are counted") {
  Asked asked(false);
  asked.say(kTwo, {7, true}, "hi");
  const auto answers = asked.over();
  REQUIRE((answers && *answers));
  REQUIRE((*answers)->size() == 1);
  CHECK(((*answers)->front().node == kTwo && (*answers)->front().payload == "hi"));
  CHECK(asked.requests.dropped() == 0);
  asked.say(kOne, {7, true}, "late");
  asked.say(kOne, {7, true, true});  // no answer: nothing is lost
  CHECK(asked.requests.dropped() == 1);
  CHECK(asked.requests.next_timer() == kNever);
}

TEST_CASE("a failure waits for somebody who does better, and is the answer if nobody does") {
  Asked better(false);
  better.say(kOne, {7, true, false, true}, "ouch");
  CHECK_FALSE(better.over());
  better.say(kTwo, {7, true}, "hi");
  CHECK((**better.over()).front().payload == "hi");

  Asked none(false);
  none.say(kOne, {7, true, false, true}, "ouch");
  none.say(kTwo, {7, true, true});
  const auto error = none.over()->error();
  CHECK(error.code == Code::kRequestFailed);
  CHECK(error.message.find("'a.b': ouch") != std::string::npos);
}

TEST_CASE("all answers are all that come until everybody has said the last") {
  Asked asked(true);
  asked.say(kOne, {7}, "1");
  asked.say(kTwo, {7, true}, "2");
  CHECK_FALSE(asked.over());
  asked.say(kOne, {7, true, false, true}, "3");
  CHECK((**asked.over()).size() == 3);
}

TEST_CASE("a request that nobody answers is over at once") {
  for (const bool all : {false, true}) {
    Asked asked(all);
    asked.say(kOne, {7, true, true});
    CHECK_FALSE(asked.over());
    asked.say(kTwo, {7, true, true});
    const auto error = asked.over()->error();
    CHECK(error.code == Code::kNotFound);
    CHECK(error.message.find("'a.b'") != std::string::npos);
  }
}

TEST_CASE("at its deadline a request for one has failed, and one for all has what there is") {
  Asked one(false);
  one.requests.tick(kSoon - Millis{1});
  CHECK_FALSE(one.over());
  CHECK(one.requests.next_timer() == kSoon);
  one.requests.tick(kSoon);
  CHECK(one.over()->error().code == Code::kTimeout);

  Asked all(true);
  all.say(kOne, {7}, "1");
  all.requests.tick(kSoon);
  CHECK((**all.over()).size() == 1);
}

TEST_CASE("who is gone or was not reached is not waited for, and counts once") {
  Asked left(true);
  left.requests.remove_member(kOne);
  left.requests.remove_member(kOne);
  CHECK_FALSE(left.over());
  left.say(kTwo, {7, true}, "2");
  CHECK((**left.over()).size() == 1);

  Asked both(true, {kOne, kTwo, kThree}, missed(1));
  both.requests.remove_member(kOne);  // perhaps the very one that was not reached
  both.say(kTwo, {7, true}, "2");
  CHECK_FALSE(both.over());
  both.say(kThree, {7, true}, "3");
  CHECK((**both.over()).size() == 2);

  Asked nobody(false, {kOne, kTwo}, missed(2));
  CHECK(nobody.over()->error().code == Code::kFull);
}

TEST_CASE("nobody answers who was not asked, or has said the last") {
  Asked asked(true);
  asked.say(kThree, {7}, "intruder");
  asked.say(kOne, {7, true}, "1");
  asked.say(kOne, {7}, "again");
  asked.say(kTwo, {7, true}, "2");
  CHECK((**asked.over()).size() == 2);
  CHECK(asked.requests.dropped() == 2);
}

TEST_CASE("open requests and their answers are bounded") {
  OpenRequests requests;
  for (std::uint64_t number = 1; number <= limits::kOpenRequests; ++number) {
    CHECK_FALSE(requests.full());
    requests.open(number, {"a", false, {kOne}, nullptr, kNever, {}});
  }
  CHECK(requests.full());
  requests.forget(1);
  CHECK_FALSE(requests.full());
  requests.end_all({Code::kClosed, "closed"});
  CHECK(requests.take_over().size() == limits::kOpenRequests - 1);

  Asked asked(true);
  const Bytes most(limits::kAnswersBytes - sizeof(RawAnswer), 'x');
  asked.say(kOne, {7}, most);
  asked.say(kOne, {7, true}, "one more");
  asked.say(kTwo, {7, true, true});
  CHECK((**asked.over()).size() == 1);
  CHECK(asked.requests.dropped() == 1);
}
