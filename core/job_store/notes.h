// Notes: a job's progress, log and checkpoint. They are always sent and stored whole, in this form.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/limits/fields.h"
#include "headrace/time.h"

namespace headrace::job {

struct Notes {
  struct Progress {
    std::uint64_t done = 0, total = 0;
    Millis left{};  // The estimated time left, or 0 if unknown.

    template <typename Fields>
    void fields(Fields& f) {
      f.number(done).number(total).millis(left);
    }
  };
  std::optional<Progress> progress{};
  std::vector<std::string> log{};
  std::uint64_t log_dropped = 0;
  std::optional<Bytes> kept{};      // The checkpoint, an encoded ParamSet.
  std::optional<WallTime> heard{};  // When the owner received the notes.

  void add_line(std::string line) {
    log.push_back(std::move(line));
    if (log.size() <= limits::kLogLines) return;
    log.erase(log.begin());
    ++log_dropped;
  }
  void merge(Notes newer) {
    if (newer.progress) progress = newer.progress;
    if (newer.kept) kept = std::move(newer.kept);
    log_dropped += newer.log_dropped;
    for (auto& line : newer.log) add_line(std::move(line));
  }
  std::size_t bytes() const {
    auto all = sizeof *this + (kept ? kept->size() : 0);
    for (const auto& line : log) all += sizeof(std::string) + line.size();
    return all;
  }

  template <typename Fields>
  void fields(Fields& f) {
    f.maybe(progress).texts(log, limits::kLogLines, limits::kLogLineBytes).number(log_dropped);
    f.bin(kept, limits::kKeptBytes).time(heard);
  }
};

}  // namespace headrace::job
