#include "core/engine/record_feed.h"

#include <algorithm>

#include "core/value/value_codec.h"

namespace headrace {

void RecordFeed::subscribe(Filter filter, std::function<void()> changed) {
  of_any_.emplace_back(filter, std::move(changed));
}

void RecordFeed::subscribe_each(std::string_view prefix,
                                std::function<void(const std::string&)> changed) {
  of_each_.emplace_back(prefix, std::move(changed));
}

void RecordFeed::deliver() {
  const auto names = settings_.take_own_changed();
  for (const auto& [filter, changed] : of_any_) {
    if (std::ranges::any_of(names, filter)) changed();
  }
  for (const auto& name : names) {
    for (const auto& [prefix, changed] : of_each_) {
      if (name.starts_with(prefix)) changed(name);
    }
  }
}

ParamSet map_at(const SharedSettings& settings, const std::string& name) {
  const StoredSetting* record = settings.find(name);
  return decode_params(record != nullptr ? record->value.value_or(Bytes{}) : Bytes{})
      .value_or(ParamSet{});
}

}  // namespace headrace
