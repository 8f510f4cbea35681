// The C++ side of test_beside_cpp.py. Its argument is the endpoint of the node to join.
#include <cstdlib>
#include <iostream>
#include <map>
#include <set>

#include "headrace/typed.h"

namespace typed_peer {

namespace hr = headrace;
using namespace std::chrono_literals;

enum class Color { kRed, kBlue };
constexpr auto headrace_values(const Color*) {
  return std::array{std::pair{"red", Color::kRed}, std::pair{"blue", Color::kBlue}};
}
enum class Gear : std::uint8_t { kLow = 1, kHigh = 2 };

struct Tree {
  std::vector<Tree> children{};
  bool operator==(const Tree&) const = default;
};
constexpr auto headrace_fields(const Tree*) {
  return std::tuple{hr::field("children", &Tree::children)};
}

// The defaults equal SAMPLE in the test, so a mistake cannot cancel out on the way back.
struct Sample {
  std::tuple<bool, std::int64_t, std::uint64_t, float, double> numbers{true, INT64_MIN, UINT64_MAX,
                                                                       0.5F, 3};
  std::pair<std::string, hr::Blob> strings{"größe", {"\xff\x01"}};
  std::array<std::optional<int>, 2> optionals{std::nullopt, 1};
  std::map<Color, Gear> enums{{Color::kBlue, Gear::kHigh}};
  std::map<int, std::set<std::string>> pairs{{1, {"a", "b"}}};
  std::map<std::string, hr::Value> untyped{{"a", hr::Ext{5, "x"}}, {"z", nullptr}};
  std::chrono::system_clock::time_point time{1'796'040'000s + 1us};
  std::chrono::year_month_day day = 2026y / 11 / 30;
  hr::Micros span = -24h + 1us;
  Tree tree{{Tree{}, Tree{}}};
  bool operator==(const Sample&) const = default;
};
constexpr auto headrace_fields(const Sample*) {
  return std::tuple{
      hr::field("numbers", &Sample::numbers),     hr::field("strings", &Sample::strings),
      hr::field("optionals", &Sample::optionals), hr::field("enums", &Sample::enums),
      hr::field("pairs", &Sample::pairs),         hr::field("untyped", &Sample::untyped),
      hr::field("time", &Sample::time),           hr::field("day", &Sample::day),
      hr::field("span", &Sample::span),           hr::field("tree", &Sample::tree)};
}

struct Arrays {
  static constexpr auto kType = "Arrays";
  hr::NdArray<float> depth{};
  hr::NdArray<std::int64_t> wide{};
  hr::NdArray<bool> mask{};
  std::vector<double> samples{};
  std::vector<std::uint8_t> picture{};
  std::vector<std::int32_t> counts{};
  hr::Value untyped{};
};
constexpr auto headrace_fields(const Arrays*) {
  return std::tuple{hr::field("depth", &Arrays::depth),     hr::field("wide", &Arrays::wide),
                    hr::field("mask", &Arrays::mask),       hr::field("samples", &Arrays::samples),
                    hr::field("picture", &Arrays::picture), hr::field("counts", &Arrays::counts),
                    hr::field("untyped", &Arrays::untyped)};
}

template <typename T>
struct One {
  T value{};
};
template <typename T>
constexpr auto headrace_fields(const One<T>*) {
  return std::tuple{hr::field("value", &One<T>::value)};
}

// Passes its argument to a Python task, and returns that task's result.
template <typename T>
void forward(hr::Node& node, std::string_view from, std::string_view to) {
  const auto handler = [&node, python = hr::Task<One<T>, T>(to)](const One<T>& args) {
    return python.result(node.jobs().add(python.bind(args)).value()).value();
  };
  hr::Task<One<T>, T>(from).consume(node, handler).value().keep();
}

constexpr hr::Task<hr::NoArguments, Sample> kSample{"t.sample"};
constexpr hr::Task<One<Sample>, bool> kIsSample{"t.is_sample", {.backoff = 250ms}};
constexpr hr::Task<hr::NoArguments, std::string> kPlan{"t.plan"}, kTypes{"t.types"};

void serve(hr::Node& node) {
  forward<Sample>(node, "t.forward", "t.echo");
  forward<hr::Blob>(node, "t.forward_bytes", "t.echo_bytes");
  forward<Arrays>(node, "t.forward_arrays", "t.echo_arrays");
  const auto send_back = [&node](const Arrays& arrays) {
    node.wait_listener("t.back", 60s).value();
    hr::Channel<Arrays>("t.back").publish(node, arrays, 60s).value();
  };
  hr::Channel<Arrays>("t.out").subscribe(node, send_back).value().keep();
  const auto quit = [&node](const hr::Event&) {
    node.wait_listener("t.last", 60s).value();
    node.publish("t.last", {}, std::string(3'000'000, 'x')).value();
    std::exit(7);  // NOLINT(concurrency-mt-unsafe): the test is about this call.
  };
  node.on("t.quit", quit).value().keep();
  kSample.consume(node, [](hr::NoArguments) { return Sample{}; }).value().keep();
  const auto is_sample = [](const One<Sample>& args) { return args.value == Sample{}; };
  kIsSample.consume(node, is_sample).value().keep();
  const auto plan = [](hr::NoArguments) {
    return hr::JobOutcome::continue_with(kTypes.after({kIsSample.bind(), kSample.bind()}));
  };
  kPlan.consume(node, plan).value().keep();
}

}  // namespace typed_peer

int main(int, char** argv) {
  auto node = headrace::Node::open({.join = {argv[1]}}).value();
  node.wait_ready(std::chrono::seconds(60)).value();
  typed_peer::serve(node);
  std::cout << "ready\n" << std::flush;
  node.run().value();
}
