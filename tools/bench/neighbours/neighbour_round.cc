#include "tools/bench/neighbours/neighbour_round.h"

#include <thread>

#include "core/base/random.h"
#include "tools/bench/must.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr Millis kBetweenSmallAdds{5};
constexpr std::uint64_t kBetweenRowsMs = 2'000;
constexpr std::uint64_t kQuietRowMs = 4'000;
constexpr std::uint64_t kLargePayloadBytes = 15'000'000;

void put_percentiles(std::map<std::string, double>& figures, const std::string& name,
                     const std::vector<std::int64_t>& nanos) {
  if (nanos.empty()) return;
  for (const auto& [suffix, share] : {std::pair{"_p50_ms", 0.5}, {"_p99_ms", 0.99}, {"_max_ms", 1}})
    figures[name + suffix] = static_cast<double>(percentile(nanos, share)) / 1e6;
}

}  // namespace

void NeighbourRound::add_small_jobs(const std::function<bool(std::uint64_t)>& add) const {
  for (std::uint64_t number = 0; !board_->over && number < adds_.size(); ++number) {
    const auto began = now_ns();
    const bool stored = add(number);
    adds_[number] = {began, now_ns(), stored};
    ++board_->adds;
    std::this_thread::sleep_for(kBetweenSmallAdds);
  }
}

void NeighbourRound::do_heavy_work(const HeavyWork& work) const {
  const auto is_chosen = [&](const NeighbourRow& row) {
    return work.contains(row.name) &&
           (options_.rows.empty() || std::ranges::count(options_.rows, row.name) > 0);
  };
  const NeighbourRow& flood = kNeighbourRows[1];
  bool has_backlog = is_chosen(flood);
  std::uint64_t measured = await_add();
  for (std::size_t index = 0; index < kNeighbourRows.size(); ++index) {
    const NeighbourRow& row = kNeighbourRows[index];
    const bool is_quiet = row.count == 0;
    if (!is_quiet && !is_chosen(row)) continue;
    if (row.needs_backlog && !std::exchange(has_backlog, true))
      work.at(flood.name)(shrunk(flood.count));
    rest(kBetweenRowsMs);
    Span& span = board_->spans[index];
    span.first_add = await_add();
    const auto began = now_ns();
    if (is_quiet) {
      rest(kQuietRowMs);
    } else {
      span.count = work.at(row.name)(shrunk(row.count));
    }
    span.seconds = elapsed(began);
    measured = span.end_add = await_add();
  }
  board_->over = true;
  for (std::uint64_t number = 0; number < measured; ++number)
    must_reach("a small job to start",
               [&] { return !adds_[number].stored || start_ns_(number) != 0; });
}

NeighbourFigures NeighbourRound::figures() const {
  NeighbourFigures all;
  for (std::size_t index = 0; index < kNeighbourRows.size(); ++index) {
    const Span& span = board_->spans[index];
    std::vector<std::int64_t> adds, starts;
    for (auto number = span.first_add; number < span.end_add; ++number) {
      const Add& add = adds_[number];
      adds.push_back(add.ended_ns - add.began_ns);
      if (add.stored) starts.push_back(start_ns_(number) - add.began_ns);
    }
    if (adds.empty()) continue;
    auto& row = all[kNeighbourRows[index].name];
    put_percentiles(row, "add", adds);
    put_percentiles(row, "start", starts);
    row["adds"] = static_cast<double>(adds.size());
    row["failed_adds"] = static_cast<double>(adds.size() - starts.size());
    row["work_count"] = static_cast<double>(span.count);
    row["work_s"] = span.seconds;
    row["work_per_s"] = row["work_count"] / span.seconds;
  }
  return all;
}

std::string NeighbourRound::large_payload() const {
  Random random(1);
  std::string payload(shrunk(kLargePayloadBytes), '\0');
  for (char& byte : payload) byte = static_cast<char>(random.below(256));
  return payload;
}

std::uint64_t NeighbourRound::shrunk(std::uint64_t count) const {
  return (count + options_.shrink - 1) / options_.shrink;
}

void NeighbourRound::rest(std::uint64_t millis) const {
  std::this_thread::sleep_for(Millis(shrunk(millis)));
}

std::uint64_t NeighbourRound::await_add() const {
  const std::uint64_t wanted = board_->adds + 1;
  must_reach("a small add", [&] { return board_->adds >= wanted; });
  return wanted;
}

}  // namespace headrace::bench
