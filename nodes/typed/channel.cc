#include "headrace/channel.h"

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "core/wire/event_extras.h"
#include "nodes/events/event_access.h"
#include "nodes/runtime/runtime.h"

namespace headrace::runtime {
namespace {

constexpr std::string_view kContentType = "content-type";

// Headers::find() would construct a string for each event.
const std::string* content_type(const Headers& headers) {
  for (const auto& [name, value] : headers) {
    if (name == kContentType) return &value;
  }
  return nullptr;
}

}  // namespace

EventType::EventType(std::string name)
    : name_(std::move(name)),
      headers_(encode_headers(added_to({}).headers).value_or(Bytes{})),
      extras_(wire::encode_extras({.headers = headers_})) {}

[[gnu::flatten]] bool EventType::matches(const Headers& headers) const {
  const auto* found = content_type(headers);
  return found != nullptr && *found == name_;
}

Error EventType::mismatch(const Headers& headers) const {
  const auto* found = content_type(headers);
  return {Code::kInvalid, "expected the content-type '" + name_ + "', found " +
                              (found != nullptr ? "'" + printable(*found) + "'" : "none")};
}

PublishOptions EventType::added_to(PublishOptions options) const {
  options.headers[std::string(kContentType)] = name_;
  return options;
}

Result<Published> EventType::publish(Node& node, std::string_view topic, const ParamSet& params,
                                     BytesView payload, Millis timeout,
                                     const PublishOptions& options) const {
  if (options.local || !options.headers.empty() || extras_.empty())
    return node.publish(topic, params, payload, timeout, added_to(options));
  Runtime& runtime = EventAccess::runtime_of(node);
  if (auto usable = runtime.usable_for_events(); !usable) return fail(usable.error());
  const EventOptions typed{.headers = headers_, .retain = options.retain, .extras = extras_};
  if (params.empty()) return runtime.plane().publish(topic, {}, payload, timeout, typed);
  const auto encoded = encode(params);
  if (!encoded) return fail(encoded.error());
  return runtime.plane().publish(topic, *encoded, payload, timeout, typed);
}

}  // namespace headrace::runtime
