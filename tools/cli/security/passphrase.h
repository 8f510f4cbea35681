// Reads the passphrase of an authority from the terminal or from a file. The functions block.
#pragma once

#include <string>
#include <vector>

#include "headrace/error.h"

namespace headrace::cli {

// `file` is a path, which may lead to a pipe. If it is empty, the functions ask on the terminal.
// kInvalid: there is no terminal, or the file cannot be used.
Result<std::string> read_passphrase(const std::string& file);
// Asks twice on the terminal, and refuses a short passphrase. `option` is the flag for `file`.
Result<std::string> read_new_passphrase(const std::string& file, const std::string& option);

// The passphrase itself, and then the other texts that look the same: with composed or decomposed
// accents, without spaces at the ends, and with one space at the end.
std::vector<std::string> spellings_of(const std::string& passphrase);

}  // namespace headrace::cli
