// IdSeries: the highest stored ID of each busy caller, so that a higher ID needs no lookup.
//
// A client numbers its jobs: their IDs share the first half, and the second half counts up. Some
// clients must call every add a possible repeat, namely limited clients and clients with several
// endpoints. One read finds the highest ID of such a series, and memory follows it from then on.
// One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <unordered_map>

#include "core/store/keys.h"
#include "core/turn/turn.h"
#include "headrace/ids.h"

namespace headrace::job {

class IdSeries final {
 public:
  // Does nothing while too many series are being read.
  void follow(Turn& turn, const JobId& id) {
    if (series_.size() >= kMostSeries && !series_.contains(id.high())) {
      std::erase_if(series_, [](const auto& one) { return one.second.state != State::kReading; });
      if (series_.size() >= kMostSeries) return;
    }
    Series& series = series_[id.high()];
    if (series.state == State::kUnknown) read(turn, id.high(), series);
  }

  // Call this for every ID that gets a row in the store.
  void stored(const JobId& id) {
    const auto at = series_.find(id.high());
    if (at != series_.end()) at->second.highest = std::max(at->second.highest, id.low());
  }
  // True only if the store has no row for the ID. False may be wrong.
  bool is_new(const JobId& id) const {
    const auto at = series_.find(id.high());
    return at != series_.end() && at->second.state == State::kKnown &&
           id.low() > at->second.highest;
  }

 private:
  static constexpr std::size_t kMostSeries = 4'096;

  enum class State : std::uint8_t { kUnknown, kReading, kKnown };
  struct Series {
    State state = State::kUnknown;
    std::uint64_t highest = 0;  // The second half of the highest ID.
  };

  // The read sees all rows up to the end of this turn, and stored() reports the later rows.
  static void read(Turn& turn, std::uint64_t prefix, Series& series) {
    series.state = State::kReading;
    turn.search([prefix, &series](const Snapshot& store) -> Continuation {
      const auto cursor = store.cursor();
      cursor->seek_before(keys::job_id(JobId::from_halves(prefix, UINT64_MAX)).u8(0));
      keys::KeyReader key(cursor->valid() ? cursor->key() : BytesView{}, keys::Space::kJobId);
      const std::uint64_t highest = key.u64() == prefix ? key.u64() : 0;
      return [&series, highest, good = cursor->status().has_value()](Turn& /*later*/) {
        series.highest = std::max(series.highest, highest);
        series.state = good ? State::kKnown : State::kUnknown;
      };
    });
  }

  std::unordered_map<std::uint64_t, Series> series_;  // By the first half of the IDs.
};

}  // namespace headrace::job
