#include "core/call/job/task_params.h"

#include <algorithm>

#include "core/call/job/argument_limit.h"
#include "core/value/value_codec.h"

namespace headrace {
namespace {

constexpr std::string_view kCorrectionsName = "$corrections";

// Decodes the parameters into `decoded` only if they may have corrections.
Value::Array corrections_of(BytesView params, ParamSet& decoded) {
  if (params.find(kCorrectionsName) == BytesView::npos) return {};
  decoded = decode_params(params).value_or(ParamSet{});
  return decoded.get<Value::Array>(kCorrectionsName).value_or(Value::Array{});
}

// Null if the group corrects a model.
const ParamSet* metadata_in(const Value& group) {
  const auto* items = group.get_if<Value::Array>();
  return items != nullptr && items->size() == 1 ? items->front().get_if<ParamSet>() : nullptr;
}

}  // namespace

bool has_arguments_in_payload(const ParamSet& params) {
  const Value* parts = params.lookup(kPartsParam);
  return parts != nullptr && *parts == Value{{"as", "payload"}};
}

Result<ParamSet> unpack_arguments(const ParamSet& params, BytesView payload) {
  const auto hex = params.get<std::string>(kOverflowParam).value_or("");
  auto decoded = from_hex(hex, hex.size() / 2).and_then([&](const Bytes& overflow) {
    if (overflow.empty()) return decode_value(payload, kArgumentBytes);
    return decode_value(Bytes(payload) + overflow, kArgumentBytes);
  });
  if (const auto map = decoded.and_then([](const Value& value) { return value.as_map(); }); !map)
    return fail(Code::kInvalid, "cannot read the job's payload: " + map.error().message);
  ParamSet arguments = std::move(*decoded->get_if<ParamSet>());
  for (const auto& [name, value] : params) {
    const bool is_of_packing =
        name == kPartsParam || name == kDigestParam || name == kOverflowParam;
    if (!is_of_packing && !arguments.contains(name)) arguments.set(name, value);
  }
  return arguments;
}

bool is_enqueued_by(BytesView params, const JobId& enqueuer) {
  ParamSet decoded;
  return std::ranges::any_of(corrections_of(params, decoded), [&](const Value& group) {
    const ParamSet* metadata = metadata_in(group);
    return metadata != nullptr && metadata->get<std::string>("enqueued_by") == enqueuer.hex();
  });
}

Bytes without_metadata(BytesView params) {
  ParamSet decoded;
  auto groups = corrections_of(params, decoded);
  if (std::erase_if(groups, metadata_in) == 0) return Bytes(params);
  decoded.erase(kCorrectionsName);
  if (!groups.empty()) decoded.set(std::string(kCorrectionsName), std::move(groups));
  return encode(decoded).value_or(Bytes(params));
}

}  // namespace headrace
