// What a message of jobs says, in one line, for whoever reads a trace.
#pragma once

#include <functional>
#include <string>

#include "core/engine/placement_table.h"
#include "headrace/bytes.h"

namespace headrace::sim {

// Empty for what is not about jobs.
std::string describe(BytesView message);
// The records with which owners wait for each other, as one store knows them.
std::string describe(const PlacementTable& where, const std::function<std::string(const NodeId&)>& name);

}  // namespace headrace::sim
