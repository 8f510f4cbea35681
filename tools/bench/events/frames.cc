#include "tools/bench/events/frames.h"

#include <array>
#include <iostream>
#include <nlohmann/json.hpp>
#include <zmq.hpp>

#include "headrace/channel.h"
#include "tools/bench/frames_program.h"
#include "tools/bench/meeting.h"
#include "tools/bench/python_pair.h"

namespace headrace::bench {
namespace {

constexpr std::string_view kFramesTopic = "bench.frames";

struct FrameSize {
  const char* name;
  const char* title;
  std::size_t height, width;
};
constexpr std::array<FrameSize, 2> kFrameSizes{
    {{"vga", "Frames of 1.2 MB", 480, 640}, {"hd", "Frames of 8.3 MB", 1080, 1920}}};

struct BenchFrame {
  static constexpr auto kType = "Frame";
  std::uint64_t number = 0;
  NdArray<float> depth{};
};
constexpr auto headrace_fields(const BenchFrame* /*type*/) {
  return std::tuple{field("number", &BenchFrame::number), field("depth", &BenchFrame::depth)};
}

Result<void> publish_frames(const FramesOptions& options) {
  const MeetingPoint point{.machines = options.machines};
  auto node = point.open();
  if (!node) return fail(node.error());
  std::cout << node->endpoint() << '\n' << std::flush;
  if (auto heard = node->wait_listener(kFramesTopic, kStart); !heard) return heard;
  BenchFrame frame{0, NdArray<float>({options.height, options.width})};
  const Channel<BenchFrame> frames(kFramesTopic);
  for (; frame.number != options.count; ++frame.number) {
    frame.depth.mutable_data().back() = static_cast<float>(frame.number);
    const auto sent = options.system == "typed"
                          ? frames.publish(*node, frame, kStart)
                          : node->publish(kFramesTopic, {{"number", frame.number}},
                                          packing::bytes_of(frame.depth.data()), kStart);
    if (!sent) return fail(sent.error());
  }
  const auto has_left = [&] { return node->match_count(kFramesTopic) == 0; };
  return await_that(has_left, kCase, "the subscriber to end");
}

// libzmq sends without a copy, from a ring of buffers that is longer than its queue.
Result<void> push_frames(const FramesOptions& options) {
  constexpr int kQueuedFrames = 2;
  std::vector<std::vector<float>> ring(kQueuedFrames + 4,
                                       std::vector<float>(options.height * options.width));
  zmq::context_t context;
  zmq::socket_t socket(context, zmq::socket_type::push);
  socket.set(zmq::sockopt::sndhwm, kQueuedFrames);
  socket.set(zmq::sockopt::sndtimeo, static_cast<int>(kStart.count()));
  socket.set(zmq::sockopt::linger, static_cast<int>(kStart.count()));
  socket.bind(options.machines.are_apart() ? "tcp://" + options.machines.address(0) + ":*"
                                           : "ipc://@headrace-bench-" + std::to_string(now_ns()));
  std::cout << socket.get(zmq::sockopt::last_endpoint) << '\n' << std::flush;
  for (std::uint64_t number = 0; number != options.count; ++number) {
    auto& depth = ring[number % ring.size()];
    depth.back() = static_cast<float>(number);
    const std::string head = std::to_string(number);
    if (!socket.send(zmq::buffer(head), zmq::send_flags::sndmore) ||
        !socket.send(zmq::message_t(depth.data(), options.bytes(), nullptr), zmq::send_flags::none))
      return fail(Code::kTimeout, "the subscriber takes no frames");
  }
  return {};
}

}  // namespace

Result<double> measure_frames(const FramesOptions& options) {
  const Machines& machines = options.machines;
  PythonPair pair{options.interpreter,
                  frames::kProgram,
                  {"publisher", "subscriber"},
                  {options.system, std::to_string(options.height), std::to_string(options.width),
                   std::to_string(options.count), machines.address(0), machines.address(1)},
                  false,
                  "frames",
                  options.count};
  pair.machines = machines;
  if (options.system != "zenoh")
    pair.first = [&] { return (options.system == "zmq" ? push_frames : publish_frames)(options); };
  return run_pair(pair, {}).map(
      [](const nlohmann::json& report) { return report.at("frames_per_s").get<double>(); });
}

std::vector<FramesCase> frames_cases(const HeadlineSetup& setup, std::uint64_t bytes) {
  std::vector<FramesCase> cases;
  for (const FrameSize& size : kFrameSizes) {
    for (const auto& [system, need] : {std::pair{"zmq", "pyzmq"}, std::pair{"raw", "numpy"},
                                       std::pair{"typed", "numpy"}, std::pair{"zenoh", "zenoh"}}) {
      FramesOptions options{system, size.height, size.width, 0, setup.interpreter};
      options.count = std::max<std::uint64_t>(bytes / options.bytes() / setup.shrink, 4);
      cases.push_back({std::string("frames_") + size.name + "_" + system, options, need});
    }
  }
  return cases;
}

std::vector<HeadlineRow> frames_rows() {
  std::vector<HeadlineRow> rows;
  for (const FrameSize& size : kFrameSizes) {
    const std::string prefix = std::string("frames_") + size.name + "_";
    const auto add = [&](const std::string& system, const char* title) {
      const HeadlineBaseline baseline{title, {prefix + system}, system != "raw"};
      rows.push_back({"frames", prefix + system, size.title, prefix + "typed", baseline});
    };
    add("raw", "Raw payloads");
    add("zmq", "pyzmq");
    add("zenoh", "Zenoh");
  }
  return rows;
}

}  // namespace headrace::bench
