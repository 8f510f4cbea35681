#include "core/call/job/task_params.h"

#include <algorithm>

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
