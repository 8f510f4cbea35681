#include "tools/console/request.h"

#include <charconv>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/client/connection.h"

namespace headrace::console {
namespace {

tl::unexpected<Error> invalid_parameter(const std::string& name, const std::string& why) {
  return fail(Code::kInvalid, "parameter " + shown(name) + ": " + why);
}

}  // namespace

std::string Request::text(const std::string& name) const {
  const auto found = parameters_.find(name);
  if (found == parameters_.end() || found->is_null()) return "";
  return found->is_string() ? found->get<std::string>() : daemon::line(*found);
}

Result<std::string> Request::required(const std::string& name) const {
  if (!has(name)) return fail(Code::kInvalid, "the parameter " + shown(name) + " is missing");
  return text(name);
}

Result<std::uint64_t> Request::number(const std::string& name, std::uint64_t fallback,
                                      std::uint64_t low, std::uint64_t high) const {
  const auto given = text(name);
  if (given.empty()) return fallback;
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(given.data(), given.data() + given.size(), value);
  if (error == std::errc() && end == given.data() + given.size() && low <= value && value <= high)
    return value;
  return invalid_parameter(name, "invalid number " + shown(given) + "; give a whole number from " +
                                     std::to_string(low) + " to " + std::to_string(high));
}

Result<bool> Request::flag(const std::string& name) const {
  const auto given = text(name);
  if (given == "true" || given == "1") return true;
  if (given == "false" || given == "0" || given.empty()) return false;
  return invalid_parameter(name, "invalid value " + shown(given) + "; give true or false");
}

Result<std::optional<Millis>> Request::duration(const std::string& name) const {
  if (!has(name)) return std::nullopt;
  const auto parsed = parse_duration(text(name));
  if (!parsed) return invalid_parameter(name, parsed.error().message);
  return *parsed;
}

Result<std::optional<WallTime>> Request::time(const std::string& name) const {
  if (!has(name)) return std::nullopt;
  const auto parsed = parse_time(text(name));
  if (!parsed) return invalid_parameter(name, parsed.error().message);
  return *parsed;
}

std::string Request::fingerprint(const std::vector<std::string>& names) const {
  std::string all;
  for (const auto& name : names) {
    const auto value = text(name);
    all += '&' + std::to_string(value.size()) + ':' + value;
  }
  return all;
}

std::shared_ptr<CallTarget> Request::target() const { return client::connection_of(client()); }

Result<std::shared_ptr<const status::Survey>> Request::survey() const {
  return cache_->get<status::Survey>(
      "survey", [this] { return status::take_survey(target(), session_->survey_timeout); });
}

control::FanOut Request::fan_out(const status::Survey& survey) const {
  control::FanOut nodes(target(), timeout());
  for (const status::SurveyedNode& node : survey.nodes) {
    if (node.silent) nodes.skip(node.member.id);
  }
  return nodes;
}

Result<std::shared_ptr<const status::Status>> Request::status() const {
  return survey().map([this](const auto& taken) {
    return std::make_shared<const status::Status>(status::assess(*taken, session_->criteria));
  });
}

}  // namespace headrace::console
