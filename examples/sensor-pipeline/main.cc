// A driver publishes IMU samples, a detector reports shocks, and a monitor prints the hard ones.
#include <headrace/typed.h>

#include <cmath>
#include <iostream>

namespace hr = headrace;

// A trivially copyable struct travels as its bytes.
struct Imu {
  static constexpr auto kType = "robot.Imu.v1";
  std::int64_t number = 0;
  double x = 0, y = 0, z = 0;
};
constexpr hr::Channel<Imu> kImu{"robot.imu"};

// A described struct travels as parameters, which selectors and Python programs can read.
struct Shock {
  static constexpr auto kType = "robot.Shock.v1";
  std::int64_t sample = 0;
  double g = 0;
};
constexpr auto headrace_fields(const Shock*) {
  return std::tuple{hr::field("sample", &Shock::sample), hr::field("g", &Shock::g)};
}
constexpr hr::Channel<Shock> kShock{"robot.shock"};

constexpr double kGravity = 9.81;
constexpr int kSamples = 1000;

int main() try {
  // Each of the three nodes could be in a program of its own.
  auto driver = hr::Node::open({.beacon = false}).value();
  auto detector = hr::Node::open({.join = {driver.endpoint()}, .beacon = false}).value();
  auto monitor = hr::Node::open({.join = {driver.endpoint()}, .beacon = false}).value();

  const auto detect = [&](const Imu& sample) {
    const double g = std::hypot(sample.x, sample.y, sample.z) / kGravity;
    if (g > 1.5) kShock.try_publish(detector, {sample.number, g}).value();
  };
  const auto report = [&](const Shock& shock) {
    std::cout << "shock of " << shock.g << " g in sample " << shock.sample << '\n';
    if (shock.sample == kSamples) monitor.stop();
  };
  const auto samples = kImu.subscribe(detector, detect).value();
  const auto shocks = kShock.subscribe(monitor, report, {.where = "g > 3.5"}).value();
  driver.wait_listener(kImu.topic(), std::chrono::seconds(30)).value();
  detector.wait_listener(kShock.topic(), std::chrono::seconds(30)).value();

  for (int number = 1; number <= kSamples; ++number) {
    const int g = number % 250 == 0 ? 1 + number / 250 : 1;
    kImu.publish(driver, {number, 0, 0, g * kGravity}).value();
  }
  monitor.run().value();
} catch (const hr::BadResult& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
