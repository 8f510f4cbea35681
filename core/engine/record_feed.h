// RecordFeed: notifies subscribers when Headrace's own shared records (`$...`) have changed, here
// or at another node.
//
// A subscriber may change records itself, so nobody is called from within a change. Changes are
// collected until deliver().
//
// Owned by the StoreEngine. One thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/settings/shared_settings.h"

namespace headrace {

class RecordFeed final {
 public:
  using Filter = bool (*)(std::string_view name);

  // `settings` must outlive the feed.
  explicit RecordFeed(SharedSettings& settings) : settings_(settings) {}

  // Calls `changed` once for a delivery in which any name passes the filter.
  void subscribe(Filter filter, std::function<void()> changed);
  // Calls `changed` for each name that begins with `prefix`, after the subscribers above.
  void subscribe_each(std::string_view prefix, std::function<void(const std::string&)> changed);
  void deliver();

  // Calls use(name, record) for each present or removed record whose name begins with `prefix`.
  template <typename Use>
  void for_each(std::string_view prefix, const Use& use) const {
    const auto& all = settings_.table().all();
    for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix); ++at)
      use(at->first, at->second);
  }

 private:
  SharedSettings& settings_;
  std::vector<std::pair<Filter, std::function<void()>>> of_any_;
  std::vector<std::pair<std::string, std::function<void(const std::string&)>>> of_each_;
};

// The value of a record that holds a map. Empty if there is no such record.
ParamSet map_at(const SharedSettings& settings, const std::string& name);

}  // namespace headrace
