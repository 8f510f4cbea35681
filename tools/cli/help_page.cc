#include "tools/cli/help_page.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

constexpr std::size_t kHelpWidth = 80;
constexpr std::size_t kWidestLabel = 26;  // The text of a wider label starts on the next line.

// While all_help_pages() runs, show_help() appends the pages here.
std::vector<HelpPage>* collected_pages = nullptr;

std::string label_of(const HelpOption& option) {
  return "  " + (option.letter.empty() ? "" : "-" + option.letter + ", ") + "--" + option.name +
         (option.value.empty() ? "" : " " + option.value);
}

std::string help_paragraphs(std::string_view text) {
  std::string lines;
  for (const auto& block : text_blocks(text)) {
    lines += block.empty() || block.starts_with(' ') ? block + '\n' : wrapped("", block, 0);
  }
  return lines;
}

std::string help_entry(std::string label, std::string_view text, std::size_t column) {
  if (label.size() + 2 > column) {
    return label + '\n' + wrapped(std::string(column, ' '), text, column);
  }
  label.resize(column, ' ');
  return wrapped(std::move(label), text, column);
}

// Returns the column in which the texts of options and commands start.
std::size_t text_column(const HelpPage& page) {
  std::size_t widest = 0;
  for (const auto& group : page.groups) {
    for (const auto& command : group.commands) widest = std::max(widest, command.name.size() + 2);
    for (const auto& option : group.options) {
      const auto width = label_of(option).size();
      if (width <= kWidestLabel) widest = std::max(widest, width);
    }
  }
  return widest + 2;
}

// Splits a shell command at the spaces outside quotes. An option and its value stay together,
// and so does the command after "--".
std::vector<std::string> example_parts(std::string_view example) {
  std::vector<std::string> parts(1);
  char quote = 0;
  for (std::size_t i = 0; i < example.size(); ++i) {
    const char c = example[i];
    const auto& part = parts.back();
    const bool before_value = part.starts_with('-') && part.find(' ') == std::string::npos &&
                              !example.substr(i).starts_with(" -");
    if (c == ' ' && quote == 0 && !before_value && !part.starts_with("-- ")) {
      parts.emplace_back();
      continue;
    }
    if (c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '\'' || c == '"')) {
      quote = c;
    }
    parts.back() += c;
  }
  return parts;
}

void collect_pages(const Program& program, const Arguments& path, const std::string& summary,
                   std::vector<HelpPage>& pages) {
  auto arguments = path;
  arguments.emplace_back("--help");
  const auto index = pages.size();
  program(arguments);
  if (pages.size() == index) return;
  pages[index].summary = summary;
  if (pages.size() > index + 1) return;     // The command has added the pages of its subcommands.
  const auto groups = pages[index].groups;  // A copy, because `pages` grows.
  for (const auto& group : groups) {
    for (const auto& command : group.commands) {
      arguments.back() = command.name;
      collect_pages(program, arguments, command.summary, pages);
    }
  }
}

}  // namespace

std::string full_command(std::string_view command) {
  return command.empty() ? "headrace" : "headrace " + std::string(command);
}

std::vector<std::string> text_blocks(std::string_view text) {
  std::vector<std::string> blocks;
  bool in_paragraph = false;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const bool is_prose = !line.empty() && !line.starts_with(' ');
    if (is_prose && in_paragraph) {
      blocks.back().append(" ").append(line);
    } else {
      blocks.emplace_back(line);
    }
    in_paragraph = is_prose;
  }
  return blocks;
}

std::string wrapped(std::string lead, std::string_view text, std::size_t indent,
                    std::size_t width) {
  std::string lines;
  auto line = std::move(lead);
  bool has_word = false;
  while (!text.empty()) {
    constexpr std::string_view kDefault = "Default: ";  // It stays on one line with its value.
    const auto word =
        text.substr(0, text.find_first_of(" \n", text.starts_with(kDefault) ? kDefault.size() : 0));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    if (word.empty()) continue;
    if (has_word && display_width(line) + 1 + display_width(word) > width) {
      lines += std::exchange(line, std::string(indent, ' ')) + '\n';
    } else if (has_word) {
      line += ' ';
    }
    line += word;
    has_word = true;
  }
  return lines + line + '\n';
}

std::string wrapped_example(std::string_view example, std::size_t width) {
  if (example.size() + 2 <= width || example.find('\n') != std::string_view::npos) {
    return "  " + std::string(example) + '\n';
  }
  std::string lines;
  std::string line = " ";
  for (const auto& part : example_parts(example)) {
    if (line.size() + part.size() + 3 > width) lines += std::exchange(line, "     ") + " \\\n";
    line += ' ' + part;
  }
  return lines + line + '\n';
}

std::string help_text(const HelpPage& page) {
  const auto lead = "usage: " + full_command(page.command) + ' ';
  auto text = wrapped(lead, page.synopsis, lead.size()) + '\n' + help_paragraphs(page.description);
  const auto column = text_column(page);
  for (const auto& group : page.groups) {
    text += '\n' + group.title + ":\n";
    for (const auto& option : group.options) {
      text += help_entry(label_of(option), option.text, column);
    }
    for (const auto& command : group.commands) {
      std::string aliases;
      for (const auto& alias : command.aliases) aliases += (aliases.empty() ? "" : ", ") + alias;
      const auto also = aliases.empty() ? "" : " (also: " + aliases + ")";
      text += help_entry("  " + command.name, command.summary + also, column);
    }
  }
  if (!page.notes.empty()) text += '\n' + help_paragraphs(page.notes);
  if (!page.examples.empty()) text += page.examples.size() == 1 ? "\nExample:\n" : "\nExamples:\n";
  for (const auto& example : page.examples) text += wrapped_example(example, kHelpWidth);
  return text;
}

void show_help(HelpPage page) {
  if (is_collecting_help()) {
    collected_pages->push_back(std::move(page));
  } else {
    std::cout << help_text(page);
  }
}

std::vector<HelpPage> all_help_pages(const Program& program) {
  std::vector<HelpPage> pages;
  collected_pages = &pages;
  collect_pages(program, {}, "", pages);
  collected_pages = nullptr;
  return pages;
}

bool is_collecting_help() { return collected_pages != nullptr; }

}  // namespace headrace::cli
