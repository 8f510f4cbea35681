// Frames per second from a publisher to numpy, counted by the subscriber from the first to the last.
//
// The publisher sends one buffer of floats again and again, with the frame's number beside it and in
// its last element. The subscriber (frames.py) makes an array, and checks that element. The publisher
// is C++, except for Zenoh, whose C++ library Debian lacks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "tools/bench/headline_set.h"
#include "tools/bench/lan/machines.h"

namespace headrace::bench {

struct FramesOptions {
  std::string system;  // "typed" for a Channel, "raw" for a payload, "zmq" or "zenoh".
  std::size_t height = 0, width = 0;
  std::uint64_t count = 0;
  std::string interpreter{};
  Machines machines{};

  std::size_t bytes() const { return height * width * sizeof(float); }
};

// Fails if a frame is lost or wrong. Call it from a process that has no threads (see Crew).
Result<double> measure_frames(const FramesOptions& options);

struct FramesCase {
  std::string name;  // As HeadlineMeasurement::name.
  FramesOptions options;
  std::string need;
};
// The group "frames" of `bench all`. Each measurement sends about `bytes`.
std::vector<FramesCase> frames_cases(const HeadlineSetup& setup, std::uint64_t bytes);
std::vector<HeadlineRow> frames_rows();

}  // namespace headrace::bench
