#include "tools/bench/events/stall.h"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "headrace/limits/windows.h"

using namespace headrace;
using namespace headrace::bench;

namespace {

// 800 events of 20 kB while one is stopped: four times what may be under way to it.
StallOptions quick() {
  StallOptions options;
  options.size = 20'000;
  options.rate = 2'000;
  options.time = Millis{400};
  return options;
}

std::string refusal(const StallOptions& options) {
  const auto result = measure_stall(options, {});
  REQUIRE_FALSE(result);
  CHECK(result.error().code == Code::kInvalid);
  return result.error().message;
}

}  // namespace

TEST_CASE("what a stopped subscriber has no window for is counted, and the other one goes on") {
  auto options = quick();
  options.wait = GENERATE(true, false);
  const auto result = measure_stall(options, {});
  INFO((result ? std::string() : result.error().message));
  REQUIRE(result);
  CHECK(result->dropped + result->left_out >= 800 - limits::kLaneWindowBytes / options.size - 1);
  CHECK(result->after.lost == 0);  // The 80 events of the last phase fit into the window.
  for (const auto& heard : {result->without, result->with, result->after}) {
    CHECK(heard.p50_us > 0);
    CHECK(heard.p50_us <= heard.p99_us);
    CHECK(heard.p99_us <= heard.p999_us);
    CHECK(heard.p999_us <= heard.most_us);
  }
  const auto json = to_json(options, *result);
  CHECK(json.at("lane_limit_mb") == 4.194304);
  CHECK(json.at("p99_ratio").get<double>() ==
        Approx(result->with.p99_us / result->without.p99_us));
}

TEST_CASE("a stall whose options are out of range is refused with the value") {
  auto options = quick();
  options.size = 15;
  CHECK(refusal(options).starts_with("size 15:"));
  options = quick();
  options.time = Millis{99};
  CHECK(refusal(options).starts_with("seconds:"));
  options = quick();
  options.rate = 1'000'001;
  CHECK(refusal(options).starts_with("rate 1000001:"));
  options.rate = 24;  // nine events
  CHECK(refusal(options).starts_with("rate 24:"));
}
