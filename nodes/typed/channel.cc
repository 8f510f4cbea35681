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
  auto why = "expected the content-type '" + name_ + "', found " +
             (found != nullptr ? "'" + printable(*found) + "'" : "none");
  const auto is_raw_form = [](std::string_view raw, const std::string& described) {
    return raw.starts_with(described + ";size=");
  };
  if (found != nullptr && (is_raw_form(*found, name_) || is_raw_form(name_, *found))) {
    why += is_raw_form(*found, name_) ? "; the publisher sends" : "; this subscriber expects";
    why +=
        " the struct as raw bytes, because its compiler found no headrace_fields() for the struct; "
        "declare that function in the struct's own namespace, before the channel's first use";
  }
  return {Code::kInvalid, std::move(why)};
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

Result<Published> EventType::publish(Node& node, std::string_view topic, const ParamSet& params,
                                     const packing::PayloadArrays& arrays, Millis timeout,
                                     const PublishOptions& options) const {
  if (arrays.size() > limits::kEventPayloadBytes) {
    return fail(Code::kInvalid,
                "the arrays of the event have " + std::to_string(arrays.size()) +
                    " bytes, and the limit is 64 MiB; split them over several events");
  }
  if (const auto payload = arrays.in_place())
    return publish(node, topic, params, *payload, timeout, options);
  auto loan = node.loan(arrays.size());
  if (!loan) return fail(loan.error());
  arrays.copy_to(loan->data());
  return node.publish_loan(topic, params, std::move(*loan), timeout, added_to(options));
}

}  // namespace headrace::runtime
