// What commands take from their arguments beyond plain options: parameters and payloads.
#pragma once

#include <string>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/headers.h"
#include "headrace/params.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// Declares -p and --params in the group of options with this title.
void declare_params(Options& options, const std::string& group);
// Returns the values of -p and --params, followed by `words`, for parse_params().
Arguments param_arguments(const Options& options, const Arguments& words = {});

// Each argument is KEY=TEXT, KEY:=JSON, KEY@FILE (the file's text), KEY:=@FILE (the file's JSON),
// or several parameters as a JSON object: {...} or @FILE. The file - is standard input.
// kInvalid names the argument and what is wrong; two of one key too.
Result<ParamSet> parse_params(const std::vector<std::string>& arguments);

// Each KEY=TEXT. kInvalid likewise.
Result<Headers> parse_headers(const std::vector<std::string>& arguments);

// The whole of a file, or of standard input for "-". kInvalid if it cannot be read or has more than
// `most` bytes.
Result<Bytes> read_payload(const std::string& file, std::size_t most);

}  // namespace headrace::cli
