// LossCounts: how often a job has lost its HTTP worker. The gateway stores nothing, so the counts
// travel in the job's checkpoint. A plain value.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "headrace/value.h"

namespace headrace::gateway {

class LossCounts final {
 public:
  static constexpr const char* kTotalKey = "$gateway_losses";
  static constexpr const char* kReportedKey = "$gateway_reported";
  static constexpr std::array kKeys{kTotalKey, kReportedKey};

  explicit LossCounts(const ParamSet& kept)
      : total_(kept.get<std::uint32_t>(kTotalKey).value_or(0)),
        reported_(kept.get<std::uint32_t>(std::string(kReportedKey) + ".losses").value_or(0)),
        total_at_report_(kept.get<std::uint32_t>(std::string(kReportedKey) + ".at").value_or(0)) {}

  // Returns whether the counts have changed.
  bool on_report() { return std::exchange(total_at_report_, total_) != total_; }

  // Returns whether the loss costs no attempt. A deploy or a network fault should cost none, but a
  // job that kills its workers must end. A delivery without any report has probably gone to a
  // machine that is off, so more of those are free.
  bool on_loss(bool was_reported) {
    constexpr unsigned kFreeReported = 2, kFreeUnreportedInRow = 10;
    ++total_;
    if (!was_reported) return total_ - total_at_report_ <= kFreeUnreportedInRow;
    total_at_report_ = total_;
    return ++reported_ <= kFreeReported;
  }

  ParamSet checkpoint() const {
    ParamSet values{{kTotalKey, total_}};
    if (total_at_report_ > 0)
      values.set(kReportedKey, ParamSet{{"losses", reported_}, {"at", total_at_report_}});
    return values;
  }

 private:
  std::uint64_t total_, reported_, total_at_report_;
};

}  // namespace headrace::gateway
