// IdSeries: the highest stored ID of each busy caller, so that a higher ID needs no lookup.
//
// A client numbers its jobs: their IDs share the first half, and the second half counts up. Some
// clients must call every add a possible repeat, namely limited clients and clients with several
// endpoints. One read finds the highest ID of such a series, and memory follows it from then on.
//
// An add without a lookup would overtake the adds that are being looked up, so it waits for the
// lookups of its series. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <unordered_map>

#include "core/store/keys.h"
#include "core/turn/turn.h"
#include "headrace/ids.h"

namespace headrace::job {

class IdSeries final {
 public:
  struct Series {
    enum class State : std::uint8_t { kUnknown, kReading, kKnown };
    State state = State::kUnknown;
    std::uint64_t highest = 0;  // The second half of the highest ID.
    std::size_t lookups = 0;    // The adds that are being looked up.
    // The adds that wait, oldest first. A function returns false if its add must wait longer.
    std::list<std::function<bool(Turn&)>> waiting{};

    void end_lookup(Turn& turn) {
      if (--lookups > 0) return;
      while (!waiting.empty() && waiting.front()(turn)) waiting.pop_front();
    }
  };

  // The pointer stays valid while the series has a lookup or a waiting add.
  Series* find(const JobId& id) {
    const auto at = series_.find(id.high());
    return at == series_.end() ? nullptr : &at->second;
  }
  // Like find(), but begins to follow an unknown series. Null if too many series are busy.
  Series* follow(Turn& turn, const JobId& id) {
    if (series_.size() >= kMostSeries && find(id) == nullptr) {
      std::erase_if(series_, [](const auto& one) { return is_idle(one.second); });
      if (series_.size() >= kMostSeries) return nullptr;
    }
    Series& series = series_[id.high()];
    if (series.state == Series::State::kUnknown) read(turn, id.high(), series);
    return &series;
  }

  // Call this for every ID that gets a row in the store.
  void stored(const JobId& id) {
    if (Series* series = find(id)) series->highest = std::max(series->highest, id.low());
  }
  // True only if the store has no row for the ID. False may be wrong.
  bool is_new(const JobId& id) {
    const Series* series = find(id);
    return series != nullptr && series->state == Series::State::kKnown &&
           id.low() > series->highest;
  }

 private:
  static constexpr std::size_t kMostSeries = 4'096;

  static bool is_idle(const Series& series) {
    return series.state != Series::State::kReading && series.lookups == 0 && series.waiting.empty();
  }

  // The read sees all rows up to the end of this turn, and stored() reports the later rows.
  static void read(Turn& turn, std::uint64_t prefix, Series& series) {
    series.state = Series::State::kReading;
    turn.search([prefix, &series](const Snapshot& store) -> Continuation {
      const auto cursor = store.cursor();
      cursor->seek_before(keys::job_id(JobId::from_halves(prefix, UINT64_MAX)).u8(0));
      keys::KeyReader key(cursor->valid() ? cursor->key() : BytesView{}, keys::Space::kJobId);
      const std::uint64_t highest = key.u64() == prefix ? key.u64() : 0;
      return [&series, highest, good = cursor->status().has_value()](Turn& /*later*/) {
        series.highest = std::max(series.highest, highest);
        series.state = good ? Series::State::kKnown : Series::State::kUnknown;
      };
    });
  }

  std::unordered_map<std::uint64_t, Series> series_;  // By the first half of the IDs.
};

}  // namespace headrace::job
