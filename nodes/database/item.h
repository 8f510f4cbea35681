// What a row of the outbox stands for: a durable event or a job. Pure functions.
#pragma once

#include <string>
#include <variant>

#include "headrace/durable.h"

namespace headrace::database {

// The columns that a writer fills, as the database has them.
struct Written {
  std::string id, kind, topic, params, options;
  Bytes payload;
};

using Item = std::variant<DurableEvent, JobSpec>;

// An error says why no node would ever take it.
Result<Item> to_item(Written row);

// One of its `options`, named as the fields are. kInvalid: no such option, or no such value.
Result<void> set_option(DurableEvent& event, const std::string& name, const Value& given);

}  // namespace headrace::database
