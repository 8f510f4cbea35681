#include "core/call/job/content_digest.h"

#include "core/call/job/task_params.h"
#include "core/value/value_codec.h"

namespace headrace {

void ContentDigest::add_part(std::uint32_t distance, const NewJob& part) {
  digest_.add(std::to_string(distance));
  digest_.add(part.topic);
  digest_.add(without_metadata(part.params));
  add_payload(part);
}

// A task's arguments in the payload keep the order of their maps, which may differ in a repeat.
void ContentDigest::add_payload(const NewJob& job) {
  if (job.payload.empty() || !may_have_arguments_in_payload(job.params))
    return digest_.add(job.payload);
  const auto params = decode_params(job.params).value_or(ParamSet{});
  if (!has_arguments_in_payload(params)) return digest_.add(job.payload);
  if (params.contains(kDigestParam)) return digest_.add({});  // The parameters tell the difference.
  auto arguments = unpack_arguments(params, job.payload);
  arguments ? add_value(Value(std::move(*arguments))) : digest_.add(job.payload);
}

// NOLINTNEXTLINE(misc-no-recursion): the depth of a value is limited.
void ContentDigest::add_value(const Value& value) {
  if (const auto* map = value.get_if<ParamSet>()) {
    digest_.add("map of " + std::to_string(map->size()));
    for (const Param& param : *map) {
      digest_.add(param.name);
      add_value(param.value);
    }
  } else if (const auto* items = value.get_if<Value::Array>()) {
    digest_.add("list of " + std::to_string(items->size()));
    for (const Value& item : *items) add_value(item);
  } else {
    digest_.add(encode(value, SIZE_MAX).value_or(Bytes{}));
  }
}

}  // namespace headrace
