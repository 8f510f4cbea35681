#include "core/peer/ping_figures.h"

#include <chrono>

namespace headrace {

namespace {

constexpr int kDrift = 10'000;  // clocks drift apart by less than one part in so many
// Of others anything may come. Between the epoch and here two times have a difference.
constexpr WallTime kLatest{std::chrono::sys_days{std::chrono::year{2100} / 1 / 1}};

bool may_be(WallTime time) { return time >= WallTime{} && time < kLatest; }

}  // namespace

Nanos PingFigures::Skew::error_at(MonoTime now) const { return error + (now - at) / kDrift; }

void PingFigures::answered(MonoTime now, Nanos took, std::optional<WallTime> theirs,
                           WallTime ours) {
  // What was faster counts at once, what took longer for an eighth: dialling, or one slow turn
  // somewhere, adds to a round trip, and nothing takes away from it.
  if (!round_trip_ || took < *round_trip_) round_trip_ = took;
  *round_trip_ += (took - *round_trip_) / 8;
  if (!theirs || !may_be(*theirs) || !may_be(ours)) return;
  // The answer was made at some time between ping and ack: as in NTP the middle is assumed, and the
  // shortest round trip says most.
  const Skew measured{*theirs - ours + took / 2, took / 2, now};
  const bool better = !skew_ || measured.error <= skew_->error_at(now);
  // Somebody has set one of the clocks.
  const bool other = skew_ && std::chrono::abs(measured.ahead - skew_->ahead) >
                                  measured.error + skew_->error_at(now);
  if (better || other) skew_ = measured;
  own_clock_ = ours.time_since_epoch() - now.time_since_epoch();
}

std::optional<WallTime> PingFigures::earliest_time(MonoTime now) const {
  if (!skew_) return {};
  const Nanos ahead = own_clock_ + skew_->ahead - skew_->error_at(now);
  return WallTime{std::chrono::floor<Micros>(now.time_since_epoch() + ahead)};
}

Micros PingFigures::round_trip() const {
  return std::chrono::ceil<Micros>(round_trip_.value_or(Nanos{0}));
}

std::optional<Micros> PingFigures::clock_skew() const {
  if (!skew_) return {};
  return std::chrono::round<Micros>(skew_->ahead);
}

}  // namespace headrace
