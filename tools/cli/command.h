// What every command of the program `headrace` is to the program, and what commands share in how
// they end.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/error.h"

namespace headrace::cli {

enum Exit : int {
  kDone = 0,
  kFailure = 1,
  kUsage = 2,
  kNotInTime = 3,  // job add --wait: the job has not ended; request: nobody answered
};

using Arguments = std::vector<std::string>;

struct Command {
  std::string_view name;
  std::string_view summary;                // one line of `headrace --help`
  std::function<int(const Arguments&)> run;  // what follows the name; the exit code
  std::vector<std::string> aliases = {};     // Other names. See also dispatch().
  std::string_view heading = {};  // In the help, starts a new group of commands with this title.
};

// One line on stderr. For usage it also names the help to look at: `command` is empty or the words
// that lead to the command, as in "job add". With --json, the line is
// {"error":{"code":"NotFound","message":"..."}}.
int usage_error(std::string_view command, std::string_view message);
int failure(const Error& error);
void print_errors_as_json(bool json);

// Print "headrace: warning: MESSAGE" and "headrace: hint: MESSAGE" on stderr.
void print_warning(std::string_view message);
void print_hint(std::string_view message);

// Counts the shared options and their values, such as --node X, that stand before a command's name.
std::size_t leading_options(const Arguments& arguments);

// Runs the command that the first argument names. `path`: the words before, empty or "job".
// Unless a command has that name, `ls` means `list`, `rm` and `delete` mean `remove`, and `get` and
// `info` mean `show`. Options such as --json and --node may stand before the command's name.
// The help ends with `examples`.
int dispatch(std::string_view path, std::string_view summary, const std::vector<Command>& commands,
             const Arguments& arguments, const std::vector<std::string>& examples = {});

void print_version();

// The body of main(). Prepares the standard streams, and fails if the output cannot be written.
int run_main(const Arguments& arguments, int (*program)(const Arguments&));

// Replaces this process with `command`, followed by `arguments`. Returns only after a failure.
int execute(Arguments command, const Arguments& arguments);

}  // namespace headrace::cli
