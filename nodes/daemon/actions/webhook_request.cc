#include "nodes/daemon/actions/webhook_request.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>

#include "core/base/text.h"
#include "nodes/daemon/actions/ca_file.h"
#include "nodes/daemon/actions/value_template.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/trace_context.h"

namespace headrace::daemon {
namespace {

constexpr Millis kWebhookTimeout{10'000};
constexpr Millis kLongestWebhook{600'000};
constexpr const char* kBodyIsNoJson =
    "is not valid JSON; correct it, or set another type with a header such as "
    "'Content-Type: text/plain'";

constexpr const char* kUrlNeedsChoice =
    "has a placeholder; set url-template=true to fill in the event's value, or url-template=false "
    "to send the braces as written";

Result<std::string> read_webhook_url(const SecretSetting& setting) {
  auto url = setting.read();
  if (!url || !setting.in_file()) return url;
  url->erase(url->find_last_not_of(" \t") + 1);
  url->erase(0, url->find_first_not_of(" \t"));
  const auto good = Transfer::check_url(*url);
  if (good) return url;
  return fail(Code::kUnreachable, "url-file: invalid URL in the file: " + good.error().message);
}

std::string header_name(const std::string& header) {
  return upper_case(header.substr(0, header.find(':')));
}

Result<void> check_header(const std::string& header) {
  const auto name = header_name(header);
  const auto in_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  };
  const auto is_control = [](unsigned char c) { return std::iscntrl(c) != 0 && c != '\t'; };
  if (name.empty() || name.size() == header.size() || !std::ranges::all_of(name, in_name) ||
      std::ranges::any_of(header, is_control)) {
    return fail(Code::kInvalid, "write each header as 'Name: value'");
  }
  if (name == "CONTENT-LENGTH" || name == "TRANSFER-ENCODING") {
    return fail(Code::kInvalid, "Headrace sets the length of the body; leave this header out");
  }
  return {};
}

std::optional<std::string> find_header(const std::vector<std::string>& headers,
                                       std::string_view name) {
  const auto at = std::ranges::find(headers, name, header_name);
  return at == headers.end() ? std::nullopt : std::optional(*at);
}

Escaping body_escaping(const std::vector<std::string>& headers) {
  auto type = upper_case(find_header(headers, "CONTENT-TYPE").value_or("json"));
  type = type.substr(0, type.find(';'));
  const auto has = [&type](const char* word) { return type.find(word) != std::string::npos; };
  if (has("JSON")) return Escaping::kJson;
  if (has("URLENCODED")) return Escaping::kForm;
  return has("XML") || has("HTML") ? Escaping::kXml : Escaping::kNone;
}

}  // namespace

Result<WebhookRequest> WebhookRequest::take(KeyValues& settings, const ActionPlace& place) {
  WebhookRequest request;
  auto url = SecretSetting::take(settings, "url", place);
  if (!url) return fail(url.error());
  if (url->empty()) {
    settings.refuse("is required, unless url-file names a file that holds the URL");
  } else if (!url->in_file()) {
    const auto good = url->read().and_then(Transfer::check_url);
    if (!good) settings.refuse(good.error().message);  // Never quote the URL's password.
  }
  request.url_ = std::move(*url);
  const bool has_choice = KeyValues(settings).take("url-template").has_value();
  if (!has_choice && !place.options.is_stored && !request.url_.in_file() &&
      !placeholders_in(request.url_.read().value_or("")).empty()) {
    settings.refuse(kUrlNeedsChoice);
  }
  request.url_is_template_ = settings.flag("url-template", false);
  request.url_is_literal_ = has_choice && !request.url_is_template_;
  request.placeholders_ = PlaceholderCheck::take(settings);

  HttpPost& fixed = request.fixed_;
  fixed.method = upper_case(settings.text("method", fixed.method));
  constexpr std::array<std::string_view, 5> kMethods{"GET", "POST", "PUT", "PATCH", "DELETE"};
  if (std::ranges::find(kMethods, fixed.method) == kMethods.end()) {
    settings.refuse("give GET, POST, PUT, PATCH or DELETE");
  }
  if (const auto taken = request.take_headers(settings, place); !taken) return fail(taken.error());

  auto body = SecretSetting::take(settings, "body", place);
  if (!body) return fail(body.error());
  if (!body->empty() && fixed.method == "GET") settings.refuse("a GET request has no body");
  if (!body->empty() && !body->in_file() && request.header_files_.empty() &&
      body_escaping(request.headers_) == Escaping::kJson && !is_json_template(*body->read())) {
    settings.refuse(kBodyIsNoJson);
  }
  fixed.has_body = !body->empty() || (fixed.method != "GET" && fixed.method != "DELETE");
  request.body_ = std::move(*body);

  auto ca_file = take_ca_file(settings, place);
  if (!ca_file) return fail(ca_file.error());
  fixed.ca_file = std::move(*ca_file);
  fixed.timeout = settings.seconds("timeout", kWebhookTimeout, Millis{1}, kLongestWebhook);
  return request;
}

Result<void> WebhookRequest::take_headers(KeyValues& settings, const ActionPlace& place) {
  headers_ = setting_lines(settings.text("header", ""));
  for (const auto& header : headers_) {
    if (const auto good = check_header(header); !good) settings.refuse(good.error().message);
    // The type decides how values are escaped, so an event must not choose it.
    if (header_name(header) == "CONTENT-TYPE" && header.find('{') != std::string::npos) {
      settings.refuse("Content-Type cannot contain a placeholder");
    }
  }
  for (auto& path : setting_lines(settings.text("header-file", ""))) {
    KeyValues one(std::vector<KeyValue>{{"header-file", std::move(path)}});
    auto file = SecretSetting::take(one, "header", place);
    if (!file) return fail(file.error());
    header_files_.push_back(std::move(*file));
  }
  return {};
}

Result<std::vector<std::string>> WebhookRequest::headers_for(const ClientEvent& event) const {
  std::vector<std::string> headers;
  for (const auto& header : headers_) {
    auto filled = fill_in(header, event, Escaping::kLine);
    if (!filled) return fail(filled.error());
    headers.push_back(std::move(*filled));
  }
  for (const auto& file : header_files_) {
    auto header = file.read();
    if (!header) return fail(header.error());
    if (const auto good = check_header(*header); !good) {
      return fail(Code::kUnreachable, "header-file: " + good.error().message);
    }
    headers.push_back(std::move(*header));
  }
  return headers;
}

Result<std::string> WebhookRequest::body_for(const ClientEvent& event,
                                             const std::vector<std::string>& headers) const {
  if (body_.empty()) return fixed_.has_body ? line(to_json(event)) : std::string();
  const auto text = body_.read();
  if (!text) return fail(text.error());
  const auto escaping = body_escaping(headers);
  if (escaping == Escaping::kJson && !is_json_template(*text)) {
    return fail(Code::kUnreachable, std::string("the body ") + kBodyIsNoJson);
  }
  return fill_in(*text, event, escaping);
}

Result<void> WebhookRequest::check_placeholders(const ClientEvent& event) const {
  const auto url = url_.read().value_or("");
  const auto is_meant = [&](std::string_view name) { return has_value(event, name); };
  if (url_is_template_) {
    if (auto good = placeholders_.check("url", url, event); !good) return good;
  } else if (!url_is_literal_ && std::ranges::any_of(placeholders_in(url), is_meant)) {
    return fail(Code::kInvalid,
                std::string("nothing was sent, because the url ") + kUrlNeedsChoice);
  }
  for (const auto& header : headers_) {
    if (auto good = placeholders_.check("header", header, event); !good) return good;
  }
  return placeholders_.check("body", body_.read().value_or(""), event);
}

Result<HttpPost> WebhookRequest::make(const ClientEvent& event, std::string& body) const {
  HttpPost post = fixed_;
  auto url = read_webhook_url(url_);
  if (url && url_is_template_) url = fill_in_url(*url, event);
  if (!url) return fail(url.error());
  post.url = std::move(*url);
  if (const auto good = check_ca_file(post.ca_file); !good) return fail(good.error());
  auto headers = headers_for(event);
  if (!headers) return fail(headers.error());
  auto filled = body_for(event, *headers);
  if (!filled) return fail(filled.error());
  body = std::move(*filled);
  post.body = body;

  if (post.has_body && !find_header(*headers, "CONTENT-TYPE")) {
    headers->emplace_back("Content-Type: application/json");
  }
  if (!find_header(*headers, "TRACEPARENT")) {
    for (const auto& [name, text] : trace_context(event.headers)) {
      if (!find_header(*headers, upper_case(name)))
        headers->emplace_back(name).append(": ").append(text);
    }
  }
  headers->push_back("Headrace-Event: " + event.id.hex());
  // libcurl leaves out a header with an empty value. Without Expect, it sends a large body at once.
  headers->emplace_back("Expect:");
  post.headers = std::move(*headers);
  return post;
}

}  // namespace headrace::daemon
