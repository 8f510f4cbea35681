#include "nodes/daemon/actions/value_template.h"

#include <algorithm>
#include <optional>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/daemon.h"
#include "nodes/daemon/event_json.h"

namespace headrace::daemon {
namespace {

bool is_unreserved(char c) { return is_letter_or_digit(c) || c == '-' || c == '_' || c == '.'; }

// Returns the name of the placeholder at the start of `text`, or "".
std::string_view placeholder_at(std::string_view text) {
  if (!text.starts_with('{')) return {};
  const auto in_name = [](char c) {
    return is_unreserved(c) || c == '$' || static_cast<unsigned char>(c) >= 0x80;
  };
  std::size_t end = 1;
  while (end < text.size() && in_name(text[end])) ++end;
  return text.substr(end).starts_with('}') ? text.substr(1, end - 1) : std::string_view();
}

const Value* nested_parameter(const ParamSet& params, std::string_view name) {
  for (const ParamSet* level = &params; level != nullptr;) {
    if (const auto* whole = level->lookup(name)) return whole;
    const auto dot = name.find('.');
    const auto* outer =
        dot == std::string_view::npos ? nullptr : level->lookup(name.substr(0, dot));
    if (outer == nullptr) break;
    level = outer->get_if<ParamSet>();
    name.remove_prefix(dot + 1);
  }
  return nullptr;
}

std::optional<Json> placeholder_value(const ClientEvent& event, std::string_view name) {
  if (name == "$topic") return Json(event.topic);
  if (name == "$id") return Json(event.id.hex());
  if (name == "$time") return Json(format_rfc3339(event.time));
  if (name == "$node") return Json(event.node.hex());
  if (name == "$payload") return Json(event.payload);
  if (name == "$params") return to_json(event.params);
  if (name == "$event") return to_json(event);
  if (constexpr std::string_view kHeader = "$header."; name.starts_with(kHeader)) {
    for (const auto& [header, value] : event.headers) {
      if (header == name.substr(kHeader.size())) return Json(value);
    }
  }
  if (const auto* value = nested_parameter(event.params, name)) return to_json(*value);
  return std::nullopt;
}

std::string percent_encoded(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    if (is_unreserved(c)) {
      out += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      out.append({'%', kDigits[byte >> 4U], kDigits[byte & 15U]});
    }
  }
  return out;
}

bool is_control_byte(char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7F'; }

std::string xml_escaped(std::string_view text) {
  std::string out;
  for (const char c : fit_text(text, text.size())) {
    if (std::string_view("<>&\"'\t\r\n").find(c) != std::string_view::npos) {
      out += "&#" + std::to_string(static_cast<int>(c)) + ";";
    } else {
      out += is_control_byte(c) ? ' ' : c;
    }
  }
  return out;
}

std::string escaped_value(std::string text, Escaping escaping) {
  switch (escaping) {
    case Escaping::kNone: break;
    case Escaping::kLine:
      std::ranges::replace_if(text, is_control_byte, ' ');
      return fit_text(text, limits::kHeaderValueBytes);
    case Escaping::kForm:
    case Escaping::kUrl: return percent_encoded(text);
    case Escaping::kXml: return xml_escaped(text);
    case Escaping::kJson:
      text = line(Json(std::move(text)));
      return text.substr(1, text.size() - 2);
  }
  return text;
}

// Follows the literal characters of a template, to know where a placeholder stands.
struct TemplatePosition {
  bool in_string = false, after_backslash = false, in_query = false;

  void pass(char c) {
    if (c == '"' && !after_backslash) in_string = !in_string;
    after_backslash = c == '\\' && !after_backslash;
    in_query = in_query || c == '?';
  }
};

}  // namespace

Result<std::string> fill_in(std::string_view text, const ClientEvent& event, Escaping escaping) {
  std::string out;
  for (TemplatePosition position; !text.empty();) {
    const auto name = placeholder_at(text);
    if (name.empty()) {
      position.pass(text.front());
      out += text.front();
      text.remove_prefix(1);
      continue;
    }
    const auto value = placeholder_value(event, name);
    if (escaping == Escaping::kJson && !position.in_string) {
      out += line(value.value_or(Json()));
    } else if (!value) {
      out += text.substr(0, name.size() + 2);
    } else if (escaping == Escaping::kUrl && !position.in_query &&
               (*value == "." || *value == "..")) {
      return fail(Code::kInvalid, "the value of " + shown(name) + " would change the URL's path");
    } else {
      out += escaped_value(value->is_string() ? value->get<std::string>() : line(*value), escaping);
    }
    if (out.size() > limits::kFilledTextBytes) {
      return fail(Code::kInvalid, "the text with the event's values exceeds the limit of " +
                                      format_size(limits::kFilledTextBytes));
    }
    position.after_backslash = false;
    text.remove_prefix(name.size() + 2);
  }
  return out;
}

Result<std::string> fill_in_url(std::string_view url, const ClientEvent& event) {
  const auto host = url.find_first_not_of(":/", url.find(':'));
  const auto path = std::min(url.find_first_of("/?#", host), url.size());
  return fill_in(url.substr(path), event, Escaping::kUrl).map([&](const std::string& rest) {
    return std::string(url.substr(0, path)) + rest;
  });
}

std::vector<std::string_view> placeholders_in(std::string_view text) {
  std::vector<std::string_view> names;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (const auto name = placeholder_at(text.substr(at)); !name.empty()) names.push_back(name);
  }
  return names;
}

std::vector<std::string> placeholders_of(const ClientEvent& event) {
  std::vector<std::string> names{"$topic",   "$id",     "$time", "$node",
                                 "$payload", "$params", "$event"};
  for (const auto& param : event.params) names.push_back(param.name);
  return names;
}

bool has_value(const ClientEvent& event, std::string_view placeholder) {
  return placeholder_value(event, placeholder).has_value();
}

// The trial takes "null" for each placeholder outside of a string. Inside, it keeps the braces,
// which can complete no escape sequence.
bool is_json_template(std::string_view text) {
  std::string trial;
  TemplatePosition position;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (const auto name = placeholder_at(text.substr(at)); !name.empty() && !position.in_string) {
      trial += " null ";
      at += name.size() + 1;
    } else {
      position.pass(text[at]);
      trial += text[at];
    }
  }
  return text.find('\0') == std::string_view::npos && Json::accept(trial);
}

}  // namespace headrace::daemon
