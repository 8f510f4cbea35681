// `headrace manual`: writes a man page for each command.
#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <string>
#include <system_error>
#include <vector>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/options.h"

namespace headrace::cli {
namespace {

constexpr std::size_t kManExampleWidth = 70;  // The program man indents the text.

std::string man_name(std::string_view command) {
  auto name = full_command(command);
  std::ranges::replace(name, ' ', '-');
  return name;
}

// Escapes text so that it is no request, and so that commands can be copied from the page.
std::string roff(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '.' && (escaped.empty() || escaped.back() == '\n')) escaped += "\\&";
    switch (c) {
      case '\\': escaped += "\\e"; break;
      case '-': escaped += "\\-"; break;
      case '\'': escaped += "\\(aq"; break;
      case '"': escaped += "\\(dq"; break;
      case '`': escaped += "\\(ga"; break;
      case '~': escaped += "\\(ti"; break;
      case '^': escaped += "\\(ha"; break;
      default: escaped += c;
    }
  }
  return escaped;
}

std::string roff_bold(std::string_view text) { return "\\fB" + roff(text) + "\\fR"; }

std::string roff_section(const std::string& title) {
  return ".SH " + roff(upper_case(title)) + '\n';
}

std::string roff_paragraphs(std::string_view text) {
  std::string lines;
  for (const auto& block : text_blocks(text)) {
    if (block.empty()) {
      lines += ".PP\n";
    } else {
      lines += block.starts_with(' ') ? ".nf\n" + roff(block) + "\n.fi\n" : roff(block) + '\n';
    }
  }
  return lines;
}

std::string roff_group(const HelpGroup& group) {
  std::string lines = ".SS " + roff(group.title) + '\n';
  for (const auto& option : group.options) {
    lines += ".TP\n" + (option.letter.empty() ? "" : roff_bold("-" + option.letter) + ", ") +
             roff_bold("--" + option.name) +
             (option.value.empty() ? "" : " \\fI" + roff(option.value) + "\\fR") + '\n' +
             roff(option.text) + '\n';
  }
  for (const auto& command : group.commands) {
    lines += ".TP\n" + roff_bold(command.name);
    for (const auto& alias : command.aliases) lines += ", " + roff_bold(alias);
    lines += '\n' + roff(command.summary) + '\n';
  }
  return lines;
}

// Names the pages above this page, and those directly below it.
std::string roff_see_also(const HelpPage& page) {
  std::vector<std::string> names;
  if (!page.command.empty()) names.push_back(man_name(""));
  if (const auto space = page.command.rfind(' '); space != std::string::npos) {
    names.push_back(man_name(page.command.substr(0, space)));
  }
  for (const auto& group : page.groups) {
    for (const auto& below : group.commands) {
      names.push_back(man_name(page.command) + '-' + below.name);
    }
  }
  std::string text;
  for (const auto& name : names) text += (text.empty() ? "" : ",\n") + roff_bold(name) + "(1)";
  return roff_section("See also") + text + '\n';
}

std::string man_page(const HelpPage& page) {
  const auto name = roff(man_name(page.command));
  const auto summary =
      page.command.empty() ? "events and durable jobs without a broker" : page.summary;
  auto text = ".TH " + name + " 1 \"\" \"headrace " HEADRACE_VERSION "\" Headrace\n.nh\n.ad l\n" +
              roff_section("Name") + name + " \\- " + roff(summary) + '\n' +
              roff_section("Synopsis") + roff_bold(full_command(page.command)) + ' ' +
              roff(page.synopsis) + '\n' + roff_section("Description") +
              roff_paragraphs(page.description);
  if (!page.groups.empty()) {
    text += roff_section(page.groups.front().commands.empty() ? "Options" : "Commands");
  }
  for (const auto& group : page.groups) text += roff_group(group);
  if (!page.notes.empty()) text += roff_section("Notes") + roff_paragraphs(page.notes);
  text += roff_section("Examples") + ".nf\n";
  for (const auto& example : page.examples)
    text += roff(wrapped_example(example, kManExampleWidth));
  return text + ".fi\n" + roff_see_also(page);
}

int cannot_write_manual(const std::filesystem::path& path, const std::error_code& cause) {
  return failure({Code::kStore, "cannot write " + shown(path.native()) + ": " + cause.message()});
}

}  // namespace

int run_manual(const Arguments& arguments, const Program& program) {
  Options options("manual", "DIR",
                  "Write a man page for each command into the folder DIR, and create the folder if "
                  "necessary. The pages are named headrace.1, headrace-job-add.1 and so on. The "
                  "Debian package installs them for you.");
  options.positional("dir");
  options.example("headrace manual ~/.local/share/man/man1");
  if (const auto code = options.parse(arguments)) return *code;
  const std::filesystem::path folder = options.text("dir");
  const auto pages = all_help_pages(program);
  print_errors_as_json(options.json());  // Each command has just parsed a line without --json.
  std::error_code cause;
  std::filesystem::create_directories(folder, cause);
  if (cause) return cannot_write_manual(folder, cause);
  for (const auto& page : pages) {
    const auto path = folder / (man_name(page.command) + ".1");
    std::ofstream file(path);
    if (!(file << man_page(page)).flush()) {
      return cannot_write_manual(path, {errno, std::generic_category()});
    }
  }
  if (options.json()) {
    std::cout << line({{"folder", folder.native()}, {"pages", pages.size()}}) << '\n';
  } else {
    std::cout << "wrote " << pages.size() << " man pages to " << printable(folder.native()) << '\n';
  }
  return kDone;
}

}  // namespace headrace::cli
