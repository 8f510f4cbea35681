#include "nodes/typed/large_arguments.h"

#include <algorithm>

#include "core/base/digest.h"
#include "core/base/reason.h"
#include "core/call/job/argument_limit.h"
#include "core/call/job/task_params.h"
#include "core/value/value_codec.h"

namespace headrace::runtime {

void move_large_arguments(JobSpec& spec) {
  const auto plain = encode(spec.params);
  if (plain || plain.error().reason != Reason::kParamsTooLarge || !spec.payload.empty()) return;
  Value arguments(std::move(spec.params));
  auto encoded = encode(arguments, SIZE_MAX);
  spec.params = std::move(*arguments.get_if<ParamSet>());
  if (!encoded) return;
  const auto cut = encoded->size() > kArgumentBytes
                       ? encoded->size()
                       : std::min(encoded->size(), limits::kJobPayloadBytes);
  ParamSet outside{{kDigestParam, sha256_hex(*encoded)},
                   {kOverflowParam, to_hex(BytesView(*encoded).substr(cut))},
                   {kPartsParam, {{"as", "payload"}}}};
  // The owner decides who may set a reserved parameter, and does not look into the payload.
  for (const auto& [name, value] : spec.params) {
    if (name.starts_with('$') && name != kPartsParam && name != "$corrections")
      outside.set(name, value);
  }
  spec.params = std::move(outside);
  encoded->resize(cut);
  spec.payload = std::move(*encoded);
}

}  // namespace headrace::runtime
