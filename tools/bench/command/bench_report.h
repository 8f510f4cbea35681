// What a measurement shows: a bar while it runs, then a table or JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "tools/bench/process.h"
#include "tools/cli/options.h"

namespace headrace::bench {

// A bar on standard error, redrawn in place; where that is no terminal, one line for each thing
// that is measured. Nothing if JSON was asked for.
Progress progress_for(const cli::Options& options);

// 12,345 above a thousand; three digits that count below.
std::string number_text(double value);

// One JSON object, or a table of its members with what there is to say about them below.
void print_report(const cli::Options& options, const nlohmann::json& report,
                  std::string_view how_to_read = {});

// Prints a report that has the lists "skipped" and "failed", and returns the exit code.
int print_comparison(const cli::Options& options, const nlohmann::json& report,
                     void (*print_table)(const nlohmann::json& report));

}  // namespace headrace::bench
