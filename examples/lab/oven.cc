// Controls a simulated oven, until you press Ctrl-C. The argument is the oven's name.
#include <headrace/client.h>
#include <headrace/typed.h>

#include <algorithm>
#include <atomic>
#include <iostream>
#include <thread>

namespace hr = headrace;

// These structs have the same fields as the functions and the dataclass in lab.py.
struct Sample {
  double ohms_at_20 = 0;
};
constexpr auto headrace_fields(const Sample*) {
  return std::tuple{hr::field("ohms_at_20", &Sample::ohms_at_20)};
}

struct Measurement {
  int celsius = 0;
  double ohms = 0;
};
constexpr auto headrace_fields(const Measurement*) {
  return std::tuple{hr::field("celsius", &Measurement::celsius),
                    hr::field("ohms", &Measurement::ohms)};
}

// This struct has the same fields as the dataclass in monitor.py.
struct Scan {
  static constexpr auto kType = "lab.Scan.v1";
  std::string oven;
  hr::NdArray<float> depth;
};
constexpr auto headrace_fields(const Scan*) {
  return std::tuple{hr::field("oven", &Scan::oven), hr::field("depth", &Scan::depth)};
}

constexpr hr::Task<Sample, Measurement> kMeasure{"lab.measure"};
constexpr hr::Channel<Scan> kScans{"lab.scan"};

// Simulates a depth camera, which looks at an empty tray from half a metre.
hr::NdArray<float> take_depth_image() {
  hr::NdArray<float> depth({480, 640});
  std::ranges::fill(depth.mutable_data(), 0.5F);
  return depth;
}

int main(int argc, char** argv) try {
  const std::string name = argc > 1 ? argv[1] : "oven";
  std::atomic<int> celsius = 20, target = 20;

  // Joins the store that the pairing has saved, or else the store on this machine.
  auto node =
      hr::options_to_join(std::string(hr::kUnnamedEndpoint)).and_then(hr::Node::open).value();

  const auto set_target = [&](const hr::Event& event) {
    target = std::clamp(event.params.get<int>("celsius").value(), 20, 300);
  };
  const auto measure = [&](const Sample& sample) {
    const int now = celsius;
    return Measurement{now, sample.ohms_at_20 * (1 + 0.004 * (now - 20))};
  };
  const auto subscription = node.subscribe("lab.target", set_target).value();
  const auto worker = kMeasure.consume(node, measure).value();

  const std::jthread control([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const int step = std::clamp(target - celsius, -20, 20);
      const int now = celsius += step;
      const hr::ParamSet reading{{"oven", name}, {"celsius", now}};
      const auto sent = node.publish("lab.reading." + name, reading);
      if (!sent) std::cerr << sent.error().message << '\n';
      // A lost reading does no harm. The logbook must be complete, so its entry is a job.
      if (step != 0 && now == target) {
        const auto job = node.jobs().add({.topic = "lab.log_temperature", .params = reading});
        if (!job) std::cerr << job.error().message << '\n';
        const auto scan = kScans.publish(node, {name, take_depth_image()});
        if (!scan) std::cerr << scan.error().message << '\n';
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(200));
    }
  });

  std::cout << name << " is running\n" << std::flush;
  node.run().value();
} catch (const hr::BadResult& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
