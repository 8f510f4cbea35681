#include "headrace/topic.h"

#include <algorithm>

#include "core/topic/name_rules.h"
#include "core/topic/system_topics.h"

namespace headrace {
namespace {

std::string_view take_first_word(std::string_view& text) {
  const auto word = text.substr(0, text.find('.'));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

}  // namespace
namespace {

bool has_wildcard(std::string_view text) {
  return text.find_first_of("*>") != std::string_view::npos;
}

}  // namespace

Result<TopicPattern> TopicPattern::parse(std::string_view text) {
  if (auto valid = check_name(text, NameKind::kPattern); !valid)
    return fail(std::move(valid.error()));
  const auto form = text == "*" ? Form::kRoot : has_wildcard(text) ? Form::kWild : Form::kTopic;
  return TopicPattern(text, form);
}

bool TopicPattern::matches(std::string_view topic) const {
  if (form_ == Form::kTopic) return topic == text_;
  if (is_system_topic(topic) && !is_system_topic(text_)) return false;
  if (form_ == Form::kRoot) return true;
  Words mine(text_);
  Words theirs(topic);
  while (mine.more() && theirs.more()) {
    const auto word = mine.next();
    if (word == ">") return true;
    const auto other = theirs.next();
    if (word != "*" && word != other) return false;
  }
  return !mine.more() && !theirs.more();
}

bool TopicPattern::overlaps(const TopicPattern& other) const {
  if (form_ == Form::kRoot || other.form_ == Form::kRoot) return true;
  std::string_view ours = text_, theirs = other.text_;
  while (!ours.empty() && !theirs.empty()) {
    const auto a = take_first_word(ours), b = take_first_word(theirs);
    if (a == ">" || b == ">") return true;
    if (a != b && a != "*" && b != "*") return false;
  }
  return ours.empty() && theirs.empty();
}

std::string TopicPattern::specificity() const {
  std::string grades;
  for (std::string_view rest = text_; form_ != Form::kRoot && !rest.empty();) {
    const auto word = take_first_word(rest);
    grades += word == ">" ? '0' : word == "*" ? '1' : '2';
  }
  return grades;
}

bool hears_of_jobs(std::string_view pattern) {
  if (!is_system_topic(take_first_word(pattern))) return false;
  const auto second = take_first_word(pattern);
  return second.empty() || second == "job" || second == "*" || second == ">";
}

}  // namespace headrace
