// The most jobs of each queue that one node runs at a time, as the node states them in a tag.
#pragma once

#include <charconv>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace headrace::job {

class NodeLimits final {
 public:
  static constexpr std::uint64_t kNone = UINT64_MAX;

  NodeLimits() = default;
  // The tag `headrace.limits` has the form "big=1,gpu=0".
  explicit NodeLimits(const std::map<std::string, std::string>& tags) {
    if (const auto tag = tags.find("headrace.limits"); tag != tags.end()) text_ = ',' + tag->second;
  }

  bool empty() const { return text_.empty(); }

  // Whether the node may run jobs of a queue that has a limit.
  bool has_place() const {
    for (auto at = text_.find('='); at != std::string::npos; at = text_.find('=', at + 1)) {
      if (text_[at + 1] >= '1' && text_[at + 1] <= '9') return true;
    }
    return false;
  }

  // Returns kNone if the queue has no valid entry.
  std::uint64_t of(std::string_view queue) const {
    std::uint64_t most = kNone;
    const auto label = ',' + std::string(queue) + '=';
    if (const auto at = text_.find(label); at != std::string::npos)
      std::from_chars(text_.data() + at + label.size(), text_.data() + text_.size(), most);
    return most;
  }

 private:
  std::string text_;
};

}  // namespace headrace::job
