// Converts a row of the outbox table into a durable event, a job or a workflow. Pure functions.
#pragma once

#include <string>
#include <variant>

#include "headrace/durable.h"
#include "headrace/limits/durable.h"
#include "headrace/workflow.h"

namespace headrace::database {

// JSON can take many times the bytes of the parameters that it stands for.
inline constexpr std::size_t kMostRowBytes = limits::kDurableRowBytes + 16 * limits::kParamsBytes;
Error row_too_large();

// The columns that the application writes, as stored in the database.
struct Written {
  std::string id, kind, topic, params, options;
  Bytes payload;
};

using Item = std::variant<DurableEvent, JobSpec, Workflow>;

// An error means that no node would ever accept the row, and says why.
Result<Item> to_item(Written row);

// Sets the field `name` from the row's `options`. kInvalid: an unknown option or an invalid value.
Result<void> set_option(DurableEvent& event, const std::string& name, const Value& given);

}  // namespace headrace::database
