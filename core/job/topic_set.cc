#include "core/job/topic_set.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

bool has_wildcard(const TopicPattern& pattern) {
  return pattern.form() != TopicPattern::Form::kTopic;
}

}  // namespace

TopicSet::TopicSet(std::vector<TopicPattern> patterns) : patterns_(std::move(patterns)) {
  HEADRACE_CHECK(!patterns_.empty());
  std::sort(patterns_.begin(), patterns_.end(), [](const auto& a, const auto& b) {
    return has_wildcard(a) != has_wildcard(b) ? has_wildcard(a) : a.text() < b.text();
  });
  patterns_.erase(std::unique(patterns_.begin(), patterns_.end()), patterns_.end());
  wildcards_ = static_cast<std::size_t>(std::ranges::count_if(patterns_, has_wildcard));
}

bool TopicSet::matches(std::string_view topic) const {
  return std::ranges::any_of(wildcards(), [&](const auto& one) { return one.matches(topic); }) ||
         std::ranges::binary_search(exact(), topic, {},
                                    [](const auto& one) { return std::string_view(one.text()); });
}

bool TopicSet::overlaps(const TopicPattern& pattern) const {
  if (!has_wildcard(pattern)) return matches(pattern.text());
  return std::ranges::any_of(patterns_, [&](const auto& one) { return one.overlaps(pattern); });
}

bool TopicSet::overlaps(const TopicSet& other) const {
  return std::ranges::any_of(other.patterns_, [this](const auto& one) { return overlaps(one); });
}

std::string TopicSet::common_pattern(const TopicSet& held, std::size_t turn) const {
  if (patterns_.size() == 1) return patterns_.front().text();
  if (*this == held) return "*";
  std::vector<const TopicPattern*> common;
  for (const auto& pattern : patterns_) {
    if (held.overlaps(pattern)) common.push_back(&pattern);
  }
  return (common.empty() ? patterns_.front() : *common[turn % common.size()]).text();
}

std::string TopicSet::text() const {
  const std::string& first = patterns_.front().text();
  if (patterns_.size() == 1) return first;
  const auto summary = first + " and " + std::to_string(patterns_.size() - 1) + " more";
  return summary.size() <= limits::kTopicBytes ? summary : first;
}

}  // namespace headrace::job
