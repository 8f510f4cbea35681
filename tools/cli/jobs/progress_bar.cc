#include "tools/cli/jobs/progress_bar.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <utility>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "tools/cli/table.h"

namespace headrace::cli {

ProgressBar::ProgressBar(std::string label)
    : label_(std::move(label)), terminal_(::isatty(STDERR_FILENO) != 0) {}

void ProgressBar::show(const TagCounts& counts) {
  if (!terminal_ || counts.total() == 0) return;
  constexpr std::uint64_t kBarWidth = 16;
  const auto now = std::chrono::steady_clock::now();
  if (began_ == decltype(began_){}) began_ = now, finished_at_start_ = counts.finished();
  const auto filled = kBarWidth * counts.finished() / counts.total();
  auto text = shortened(cell(label_), 16) + " [" + std::string(filled, '#') +
              std::string(kBarWidth - filled, '-') + "] " + std::to_string(counts.finished()) +
              " of " + std::to_string(counts.total());
  if (counts.active > 0) text += ", " + std::to_string(counts.active) + " active";
  if (counts.failed > 0) text += ", " + std::to_string(counts.failed) + " failed";
  if (counts.finished() > finished_at_start_ && counts.unfinished() > 0) {
    const auto pace = static_cast<double>(counts.unfinished()) /
                      static_cast<double>(counts.finished() - finished_at_start_);
    text += ", about " + format_age(std::chrono::ceil<Micros>((now - began_) * pace));
  }
  std::cerr << '\r' << shortened(text, terminal_width() - 1) << "\x1b[K" << std::flush;
}

void ProgressBar::note(const std::string& why) {
  if (why.empty() || std::exchange(noted_, why) == why) return;
  clear();
  std::cerr << "headrace: waiting: " << printable(why) << '\n';
}

void ProgressBar::clear() const {
  if (terminal_) std::cerr << "\r\x1b[K" << std::flush;
}

Millis pause_after_count(std::chrono::steady_clock::duration took) {
  return std::clamp(std::chrono::ceil<Millis>(4 * took), Millis{200}, Millis{5000});
}

}  // namespace headrace::cli
