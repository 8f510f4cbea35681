// The help of one command as data. The help text, the man pages and the completion scripts are all
// made from these pages.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/cli/command.h"

namespace headrace::cli {

// The titles of the groups that most commands share. These groups come last in the help.
inline constexpr const char* kConnectionOptions = "Connection";
inline constexpr const char* kGeneralOptions = "General options";

struct HelpOption {
  std::string name;         // The long name, without dashes.
  std::string letter = {};  // The short name, if there is one.
  std::string value = {};   // The placeholder, such as "FILE". Empty for a flag.
  std::string text = {};
};

struct HelpCommand {
  std::string name;
  std::string summary;
  std::vector<std::string> aliases = {};
};

struct HelpGroup {
  std::string title;
  std::vector<HelpOption> options = {};
  std::vector<HelpCommand> commands = {};
};

struct HelpPage {
  std::string command;  // For example "job add". Empty for the program itself.
  std::string synopsis;
  std::string description;
  std::vector<HelpGroup> groups = {};
  std::string notes = {};  // Paragraphs that follow the groups.
  std::vector<std::string> examples = {};
  std::string summary = {};  // The line in the parent's list. Only all_help_pages() sets it.
};

// Returns "headrace", followed by the words of the command.
std::string full_command(std::string_view command);

// Splits a description into paragraphs without line breaks, and indented lines, which keep their
// indentation. An empty string stands for a blank line.
std::vector<std::string> text_blocks(std::string_view text);

// Wraps a paragraph at spaces. The first line starts with `lead`, and the others with `indent`
// spaces. Each line ends with a line break.
std::string wrapped(std::string lead, std::string_view text, std::size_t indent,
                    std::size_t width = 80);

// Breaks a long shell command into lines that end with a backslash.
std::string wrapped_example(std::string_view example, std::size_t width);

// Returns the help text, which fits 80 columns.
std::string help_text(const HelpPage& page);

// Prints the help text on standard output, except during all_help_pages().
void show_help(HelpPage page);

// Runs `program` with --help for each of its commands. Each page is followed by its subcommands.
using Program = std::function<int(const Arguments&)>;
std::vector<HelpPage> all_help_pages(const Program& program);
bool is_collecting_help();

}  // namespace headrace::cli
