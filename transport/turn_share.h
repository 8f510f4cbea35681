// TurnShare: how much the loop may read from one lane in one iteration. The limits are a number of
// frames, a number of bytes, and a time. Only the time bounds the work that the frames cause,
// because a megabyte can hold one event or the outcomes of many thousand jobs.
//
// The Transport's thread makes one object for each lane in each poll(). Nothing blocks.
#pragma once

#include <cstddef>

#include "headrace/limits/sockets.h"
#include "transport/system/steady_time.h"

namespace headrace::transport {

class TurnShare final {
 public:
  // The rest of the iteration commits and answers what was read, and takes a multiple of this time.
  static constexpr Millis kTime{2};
  // The clock is read again only after so many bytes, so small frames share one reading.
  static constexpr std::size_t kBytesPerReading = 8 << 10;

  // Counts one frame.
  void count(std::size_t bytes) {
    ++frames_;
    bytes_ += bytes;
  }

  bool is_used_up() {
    if (frames_ >= limits::kTurnFrames || bytes_ >= limits::kTurnBytes) return true;
    if (bytes_ < next_reading_) return false;
    if (steady_now() >= ends_) return true;
    next_reading_ = bytes_ + kBytesPerReading;
    return false;
  }

 private:
  std::size_t frames_ = 0;
  std::size_t bytes_ = 0;
  std::size_t next_reading_ = kBytesPerReading;
  MonoTime ends_ = steady_now() + kTime;
};

}  // namespace headrace::transport
