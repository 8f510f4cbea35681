// A client's adds keep their order through losses.
#include <catch2/catch.hpp>
#include <future>
#include <numeric>

#include "core/call/add_order.h"
#include "fake_node.h"
#include "headrace/client.h"

namespace headrace {

TEST_CASE("A client's adds arrive in order when one of them is lost on the way") {
  constexpr unsigned kAdds = 20;
  call::AddGate gate;
  bool lost = false;
  std::vector<unsigned long> stored;
  std::promise<void> all_stored;
  test::FakeNode node({}, [&](test::FakeNode& self, const test::SeenCall& seen) {
    const auto add = seen.as<call::AddJobs>();
    const auto number = std::stoul(add.jobs.front().topic);
    if (number == 5 && !std::exchange(lost, true)) return;
    if (!gate.passes("client", seen.call, add.follows)) return;
    self.reply(seen);
    if (std::ranges::count(stored, number) > 0) return;
    stored.push_back(number);
    if (stored.size() == kAdds) all_stored.set_value();
  });
  auto client = Client::connect({.endpoint = node.endpoint(), .timeout = test::kDeadline});
  REQUIRE(client);
  for (unsigned number = 0; number < kAdds; ++number) {
    // The unique key gives each add a call of its own.
    const JobSpec spec{.topic = std::to_string(number), .unique = "key"};
    REQUIRE(client->add_async(
        spec, [](const Result<JobId>&) {}, test::kDeadline));
  }
  REQUIRE(all_stored.get_future().wait_for(test::kDeadline) == std::future_status::ready);
  std::vector<unsigned long> expected(kAdds);
  std::iota(expected.begin(), expected.end(), 0);
  CHECK(stored == expected);
}

}  // namespace headrace
