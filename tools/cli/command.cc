#include "tools/cli/command.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <iostream>
#include <system_error>
#include <utility>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "tools/cli/help_page.h"
#include "tools/cli/json.h"
#include "tools/cli/safe_output.h"
#include "tools/cli/table.h"
#include "tools/cli/ending_signals.h"
#include "transport/system/process_list.h"
#include "transport/system/programs.h"
#include "transport/system/standard_streams.h"

namespace headrace::cli {
namespace {

bool errors_as_json = false;

constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kUsualAliases{
    {{"ls", "list"}, {"rm", "remove"}, {"delete", "remove"}, {"get", "show"}, {"info", "show"}}};

constexpr const char* kExitCodes =
    "\n\nExit codes:\n"
    "  0  Success.\n"
    "  1  Failure: no node answers, the job does not exist or failed, and so on.\n"
    "  2  The command line is wrong.\n"
    "  3  The time ran out while waiting for a job or a reply.\n"
    "With --json, an error is a JSON object on standard error, with a code that tells failures "
    "apart. \"headrace status\" has exit codes of its own.";

// A message may quote a path, a name or the words of another node.
void print_message(const std::string& text) { std::cerr << paragraph(text, std::string::npos); }

void print_json_error(Code code, std::string_view message) {
  std::cerr << line(error_json({code, std::string(message)})) << '\n';
}

const Command* find_command(const std::vector<Command>& commands, std::string_view name) {
  for (const auto& command : commands) {
    if (command.name == name || std::ranges::count(command.aliases, name) > 0) return &command;
  }
  for (const auto& [alias, usual] : kUsualAliases) {
    if (alias == name) return find_command(commands, usual);
  }
  return nullptr;
}

std::vector<std::string> all_aliases(const std::vector<Command>& commands, const Command& command) {
  auto aliases = command.aliases;
  for (const auto& [alias, usual] : kUsualAliases) {
    const bool listed = alias == command.name || std::ranges::count(aliases, alias) > 0;
    if (!listed && find_command(commands, alias) == &command) aliases.emplace_back(alias);
  }
  return aliases;
}

HelpPage list_of_commands(std::string_view path, std::string_view summary,
                          const std::vector<Command>& commands,
                          const std::vector<std::string>& examples) {
  HelpPage page{.command = std::string(path),
                .synopsis = "COMMAND [OPTION...]",
                .description = std::string(summary),
                .notes = "For the options of a command, run \"" + full_command(path) +
                         " COMMAND --help\"." + (path.empty() ? kExitCodes : ""),
                .examples = examples};
  for (const auto& command : commands) {
    if (page.groups.empty() || !command.heading.empty()) {
      page.groups.push_back({std::string(command.heading.empty() ? "Commands" : command.heading)});
    }
    page.groups.back().commands.push_back(
        {std::string(command.name), std::string(command.summary), all_aliases(commands, command)});
  }
  return page;
}

std::string unknown_command(const std::vector<Command>& commands, const std::string& name) {
  if (name.starts_with('-')) {
    return "unknown option " + shown(name.substr(0, name.find('='))) +
           "; write the command first, and then its options";
  }
  std::vector<std::string> names;
  for (const auto& command : commands) names.emplace_back(command.name);
  for (const auto& command : commands) {
    names.insert(names.end(), command.aliases.begin(), command.aliases.end());
  }
  return "unknown command " + shown(name) + did_you_mean(name, names);
}

// The arguments of these commands are passwords, codes or the contents of jobs and events.
void hide_secret_arguments(std::string_view path, std::string_view name) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kCommands{
      {{"", "pair"}, {"", "pub"}, {"", "request"}, {"job", "add"}, {"register", "add"}, {"schedule", "set"}, {"settings", "set"}}};
  if (is_collecting_help() || std::ranges::count(kCommands, std::pair(path, name)) == 0) return;
  transport::hide_arguments_in_process_list(std::array{std::string(path), std::string(name)});
}

}  // namespace

int usage_error(std::string_view command, std::string_view message) {
  if (errors_as_json) {
    print_json_error(Code::kInvalid, message);
  } else {
    print_message(full_command(command) + ": " + std::string(message) +
                  (message.ends_with('?') ? "" : ";") + " see: " + full_command(command) +
                  " --help");
  }
  return kUsage;
}

int failure(const Error& error) {
  if (errors_as_json) {
    print_json_error(error.code, error.message);
  } else {
    print_message("headrace: " + error.message);
  }
  return kFailure;
}

void print_errors_as_json(bool json) { errors_as_json = json; }

void print_warning(std::string_view message) {
  print_message("headrace: warning: " + std::string(message));
}

void print_hint(std::string_view message) { print_message("headrace: hint: " + std::string(message)); }

void print_version() { std::cout << "headrace " HEADRACE_VERSION "\n"; }

int run_main(const Arguments& arguments, int (*program)(const Arguments&)) {
  transport::fill_standard_streams();
  transport::hide_urls_in_process_list();
  let_signals_end_process();
  filter_standard_streams();
  const int code = program(arguments);
  if (std::cout.flush() || code != kDone) return code;
  return failure({Code::kInternal, "cannot write the output"});
}

int execute(Arguments command, const Arguments& arguments) {
  command.insert(command.end(), arguments.begin(), arguments.end());
  ::execvp(command.front().c_str(), transport::to_argv(command).data());
  const auto cause = std::generic_category().message(errno);
  return failure({Code::kInternal, "cannot execute " + command.front() + ": " + cause});
}

std::size_t leading_options(const Arguments& arguments) {
  std::size_t count = 0;
  while (count < arguments.size()) {
    const auto& word = arguments[count];
    if (word == "--node" || word == "--credential" || word == "--owner") {
      count += 2;
    } else if (word == "--json" || word == "--wide" || word == "--insecure" || word == "--migrate" ||
               word.starts_with("--node=") || word.starts_with("--credential=") ||
               word.starts_with("--owner=")) {
      count += 1;
    } else {
      break;
    }
  }
  return std::min(count, arguments.size());
}

int dispatch(std::string_view path, std::string_view summary, const std::vector<Command>& commands,
             const Arguments& arguments, const std::vector<std::string>& examples) {
  // This is a guess for the errors that come before the command has parsed its options.
  const auto dashes = std::ranges::find(arguments, "--");
  print_errors_as_json(std::find(arguments.begin(), dashes, "--json") != dashes);

  auto rest = arguments;
  const auto at = leading_options(arguments);
  if (at == arguments.size()) {
    if (errors_as_json) return usage_error(path, "the command is missing");
    std::cerr << help_text(list_of_commands(path, summary, commands, examples));
    return kUsage;
  }
  const auto& name = arguments[at];
  rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(at));
  if (name == "help" && at < rest.size()) {
    rest.emplace_back("--help");
    return dispatch(path, summary, commands, rest, examples);
  }
  if (name == "--help" || name == "-h" || name == "help") {
    show_help(list_of_commands(path, summary, commands, examples));
    return kDone;
  }
  if (name == "--version" || name == "version" || name == "-V" || name == "-v") {
    print_version();
    return kDone;
  }
  const auto* found = find_command(commands, name);
  if (found == nullptr) return usage_error(path, unknown_command(commands, name));
  hide_secret_arguments(path, found->name);
  return found->run(rest);
}

}  // namespace headrace::cli
