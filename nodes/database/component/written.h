// Converts a job, a workflow or a durable event into a row, as the reverse of to_item(). The rows
// hold the same JSON values as the rows that the Python package writes. Pure functions.
#pragma once

#include "nodes/database/item.h"

namespace headrace::database {

// An error means that no node would accept the row. An empty column stands for NULL.
Result<Written> to_written(const JobSpec& job, const std::string& id);
Result<Written> to_written(const Workflow& workflow, const std::string& id);
Result<Written> to_written(const DurableEvent& event, const std::string& id);

}  // namespace headrace::database
