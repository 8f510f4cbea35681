// Topic and TopicPattern: the names of events and jobs, and the wildcard patterns that match them.
#pragma once

#include <string>
#include <string_view>

#include "headrace/error.h"

namespace headrace {

// Topic: the validated name under which an event or a job is published.
//
// 1 to kTopicWords words joined by dots, each of 1 to kTopicWordBytes bytes of UTF-8 without white
// space (Unicode's too), control characters, '*' or '>'; kTopicBytes in all. Upper and lower case
// differ. `$sys` and what lies below it are valid topics that only Headrace publishes to: callers
// ask is_system().
//
// A value type; any thread. The text is UTF-8 by construction.
class Topic final {
 public:
  // kInvalid, naming the text and the rule it breaks.
  static Result<Topic> parse(std::string_view text);
  // The same without making one.
  static Result<void> check(std::string_view text);

  const std::string& text() const { return text_; }
  bool is_system() const;

  auto operator<=>(const Topic&) const = default;

 private:
  explicit Topic(std::string_view text) : text_(text) {}
  std::string text_;
};

// Whether a topic or a pattern is `$sys` or begins with it.
inline bool is_system_topic(std::string_view text) {
  return text.starts_with("$sys") && (text.size() == 4 || text[4] == '.');
}
inline bool Topic::is_system() const { return is_system_topic(text_); }

// Walks the words of a name that was validated.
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

// TopicPattern: which topics a registration, queue, consumer or permission stands for. Headrace's
// one matcher.
//
//   a.b.c   that topic
//   a.*.c   one word, whatever it is, in place of each '*'
//   a.>     one word or more after `a`; '>' is always the last word
//   *       alone: the root, every topic
//
// Neither the root nor a pattern reaches into `$sys` unless it begins with `$sys`. The limits are
// those of Topic. A value type; any thread.
class TopicPattern final {
 public:
  enum class Form : unsigned char {
    kTopic,  // no wildcard
    kRoot,   // '*' alone
    kWild,   // '*' or '>' among its words
  };

  // kInvalid, naming the text and the rule it breaks.
  static Result<TopicPattern> parse(std::string_view text);
  static TopicPattern exactly(const Topic& topic) { return {topic.text(), Form::kTopic}; }

  const std::string& text() const { return text_; }
  Form form() const { return form_; }
  bool matches(const Topic& topic) const { return matches(std::string_view(topic.text())); }
  // `topic` must be a valid one.
  bool matches(std::string_view topic) const;
  // Whether a topic can match both, `$sys` taken for a word like others.
  bool overlaps(const TopicPattern& other) const;
  // Of two that match a topic the greater is nearer to it: from the left, a word before `*` before `>`.
  std::string specificity() const;

  auto operator<=>(const TopicPattern&) const = default;

 private:
  TopicPattern(std::string_view text, Form form) : text_(text), form_(form) {}

  std::string text_;
  Form form_;
};

}  // namespace headrace
