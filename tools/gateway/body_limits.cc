#include "tools/gateway/body_limits.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/argument_limit.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/workflows.h"

namespace headrace::gateway {
namespace {

// A body with fewer values costs little memory, so one pass is enough.
constexpr std::ptrdiff_t kFewValues = 50'000;
constexpr std::size_t kDeepestCounted = 2 * limits::kValueDepth;  // The parser refuses such a body.

// Counts the values of a text, and stores none. Returning false ends the pass.
class ValueCounter final : public nlohmann::json_sax<nlohmann::json> {
 public:
  ValueCounter(std::size_t& values_left, bool is_event)
      : values_left_(values_left), levels_{{.is_event = is_event}} {}

  bool null() override { return count(); }
  bool boolean(bool /*value*/) override { return count(); }
  bool number_integer(number_integer_t /*value*/) override { return count(); }
  bool number_unsigned(number_unsigned_t /*value*/) override { return count(); }
  bool number_float(number_float_t /*value*/, const string_t& /*text*/) override { return count(); }
  bool string(string_t& /*value*/) override { return count(); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override { return open(); }
  bool start_array(std::size_t /*size*/) override { return open(); }
  bool end_object() override { return close(); }
  bool end_array() override { return close(); }
  bool key(string_t& name) override {
    if (levels_.back().most_values == 0) key_ = plain_name(name);
    return true;
  }
  bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                   const nlohmann::detail::exception& /*error*/) override {
    return false;
  }

  const Result<void>& outcome() const { return outcome_; }

 private:
  struct Level {
    std::size_t elements = 0;
    std::size_t most_values = 0;  // Of the user's value that this level is part of, or 0 outside.
    bool is_event = false;
  };

  // Each value takes at least one byte when it is encoded.
  std::size_t most_values_at_key(bool is_event) const {
    if (key_ == "params") return is_event ? limits::kParamsBytes : kArgumentBytes;
    if (key_ == "keep") return limits::kKeptBytes;
    return key_ == "result" ? limits::kResultBytes : 0;
  }

  bool open() {
    if (!count() || levels_.size() > kDeepestCounted) return false;
    Level level{0, levels_.back().most_values, levels_.back().is_event};
    if (level.most_values == 0) {
      level.most_values = most_values_at_key(level.is_event);
      level.is_event |= key_ == "events";
      users_values_ = 0;
    }
    levels_.push_back(level);
    return true;
  }

  bool close() {
    levels_.pop_back();
    if (levels_.back().most_values == 0) key_.clear();
    return true;
  }

  bool count() {
    Level& level = levels_.back();
    const bool is_users = level.most_values > 0;
    const auto most = is_users ? limits::kValueElements : limits::kWorkflowJobs;
    if (values_left_-- == 0)
      return refuse(std::to_string(limits::kGatewayBodyValues) + " JSON values");
    if (++level.elements > most) {
      return is_users ? refuse(std::to_string(most) + " elements in one list or object")
                      : refuse(std::to_string(limits::kTransactionItems) + " items in a list, or " +
                                   std::to_string(most) + " jobs in a workflow",
                               "split the request");
    }
    if (!is_users || ++users_values_ <= level.most_values) return true;
    return refuse(std::to_string(level.most_values) + " bytes for the key " + shown(key_));
  }

  bool refuse(const std::string& limit, const char* remedy = "send such data as a payload") {
    outcome_ = fail(Code::kInvalid, "the body is too large: the limit is " + limit + "; " + remedy);
    return false;
  }

  std::size_t& values_left_;
  std::vector<Level> levels_;
  std::string key_;  // The latest key outside of users' values.
  std::size_t users_values_ = 0;
  Result<void> outcome_;
};

bool may_precede_value(char c) { return c == ',' || c == '[' || c == '{'; }

}  // namespace

BodyLimits::BodyLimits(std::string_view body, Subject subject)
    : is_small_(std::ranges::count_if(body, may_precede_value) < kFewValues), subject_(subject) {}

Result<void> BodyLimits::check(std::string_view json) {
  if (is_small_) return {};
  ValueCounter counter(values_left_, subject_ == Subject::kEvent);
  nlohmann::json::sax_parse(json.begin(), json.end(), &counter);
  return counter.outcome();
}

}  // namespace headrace::gateway
