// TopicSet: the topics and wildcard patterns of one consumer.
//
// A value that is never empty. Exact topics are found by binary search, so a consumer can name
// hundreds of them.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "headrace/topic.h"

namespace headrace::job {

class TopicSet final {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): most consumers have one pattern.
  TopicSet(TopicPattern only) : TopicSet(std::vector{std::move(only)}) {}
  // `patterns` must not be empty. Duplicates are dropped.
  explicit TopicSet(std::vector<TopicPattern> patterns);

  const std::vector<TopicPattern>& patterns() const { return patterns_; }
  bool matches(std::string_view topic) const;
  bool overlaps(const TopicPattern& pattern) const;
  bool overlaps(const TopicSet& other) const;
  // Returns one pattern for jobs that a consumer of `held` can pass to a consumer of this set.
  // If no single pattern covers all such jobs, consecutive values of `turn` cover them in rotation.
  std::string common_pattern(const TopicSet& held, std::size_t turn) const;
  // A description for display, of at most limits::kTopicBytes.
  std::string text() const;

  bool operator==(const TopicSet&) const = default;

 private:
  std::span<const TopicPattern> wildcards() const { return std::span(patterns_).first(wildcards_); }
  std::span<const TopicPattern> exact() const { return std::span(patterns_).subspan(wildcards_); }

  std::vector<TopicPattern> patterns_;  // The wildcard patterns come first. Each part is sorted.
  std::size_t wildcards_ = 0;
};

}  // namespace headrace::job
