// SQL that names rows of the outbox. Pure functions; `rows` must not be empty.
#pragma once

#include <span>

#include "nodes/database/database.h"
#include "nodes/database/row.h"

namespace headrace::database {

const char* sql_stamp(Dialect dialect);  // the expression for RowKey::stamp

// Conditions that match the rows by number alone, and by number and stamp.
std::string has_number(std::span<const RowKey> rows);
std::string is_among(Dialect dialect, std::span<const RowKey> rows);

}  // namespace headrace::database
