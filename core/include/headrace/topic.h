// Topic and TopicPattern: the names of events and jobs, and the wildcard patterns that match them.
// See docs/guides/events.md.
#pragma once

#include <string>
#include <string_view>

#include "headrace/error.h"

namespace headrace {

// A validated name under which an event is published or a job is added, such as "sensor.hall".
//
// A topic has 1 to 128 words joined by dots, and at most 1,024 bytes (limits::kTopicWords,
// kTopicBytes). A word has 1 to 255 bytes of UTF-8 (kTopicWordBytes) without white space (including
// Unicode's), control characters, '*' or '>'. Topics are case-sensitive. `$sys` and the topics
// below it are valid, but only Headrace may publish there. Use is_system() to detect them.
//
// Topic is a value type that any thread may use. Its text is always valid UTF-8.
class Topic final {
 public:
  // kInvalid: `text` is not a valid topic. The message names the text and the broken rule.
  static Result<Topic> parse(std::string_view text);
  // Validates like parse(), without creating a Topic.
  static Result<void> check(std::string_view text);

  const std::string& text() const { return text_; }
  bool is_system() const;

  auto operator<=>(const Topic&) const = default;

 private:
  explicit Topic(std::string_view text) : text_(text) {}
  std::string text_;
};

// True if the first word of a topic or pattern is `$sys`.
inline bool is_system_topic(std::string_view text) {
  return text.starts_with("$sys") && (text.size() == 4 || text[4] == '.');
}
inline bool Topic::is_system() const { return is_system_topic(text_); }

// Iterates over the words of a valid topic or pattern. Call next() while more() is true.
class Words final {
 public:
  explicit Words(std::string_view text) : rest_(text), more_(true) {}

  bool more() const { return more_; }
  std::string_view next() {
    const auto dot = rest_.find('.');
    const auto word = rest_.substr(0, dot);
    more_ = dot != std::string_view::npos;
    rest_.remove_prefix(more_ ? dot + 1 : rest_.size());
    return word;
  }

 private:
  std::string_view rest_;
  bool more_;
};

// The set of topics that a registration, queue or consumer covers. All of them match in this way:
//
//   a.b.c   exactly this topic
//   a.*.c   each '*' matches any one word
//   a.>     '>' matches one or more words, and must be the last word
//   *       on its own, the root: every topic
//
// A pattern, the root included, matches `$sys` topics only if it begins with `$sys`. The limits are
// those of Topic. TopicPattern is a value type that any thread may use.
class TopicPattern final {
 public:
  enum class Form : unsigned char {
    kTopic,  // No wildcard.
    kRoot,   // '*' on its own.
    kWild,   // Any other pattern with '*' or '>'.
  };

  // kInvalid: `text` is not a valid pattern. The message names the text and the broken rule.
  static Result<TopicPattern> parse(std::string_view text);
  static TopicPattern exactly(const Topic& topic) { return {topic.text(), Form::kTopic}; }

  const std::string& text() const { return text_; }
  Form form() const { return form_; }
  bool matches(const Topic& topic) const { return matches(std::string_view(topic.text())); }
  // `topic` must be a valid topic.
  bool matches(std::string_view topic) const;
  // True if some topic matches both patterns. Here `$sys` counts as an ordinary word.
  bool overlaps(const TopicPattern& other) const;

  // Returns a sort key. Of two patterns that match a topic, the more specific has the greater key.
  // Words are compared from the left: a literal word beats `*`, and `*` beats `>`.
  std::string specificity() const;

  auto operator<=>(const TopicPattern&) const = default;

 private:
  TopicPattern(std::string_view text, Form form) : text_(text), form_(form) {}

  std::string text_;
  Form form_;
};

}  // namespace headrace
