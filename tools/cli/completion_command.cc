// `headrace completion`: prints a completion script for bash or zsh.
#include <iostream>
#include <string>
#include <vector>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "tools/cli/commands.h"
#include "tools/cli/options.h"

namespace headrace::cli {
namespace {

// Both scripts find the command in the words before the cursor with the function _headrace_page.
// That function sets variables with the subcommands, aliases and options of one command.
constexpr const char* kBashCompletion = R"script(
_headrace() {
  local typed=${COMP_WORDS[COMP_CWORD]} page='' option='' word i
  local commands aliases_of flags with_value with_file with_folder
  _headrace_page ''
  for ((i = 1; i < COMP_CWORD; i++)); do
    word=${COMP_WORDS[i]}
    if [[ $word == -- ]]; then
      if ((i + 1 == COMP_CWORD)); then
        mapfile -t COMPREPLY < <(compgen -c -- "$typed")
      else
        _headrace_paths -f "$typed"
      fi
      return
    elif [[ $word == = ]]; then
      continue  # Bash splits --option=value into three words.
    elif [[ -n $option ]]; then
      option=''
    elif [[ " $with_value --node --credential " == *" $word "* ]]; then
      option=$word
    elif [[ -n $commands ]]; then
      if [[ " $aliases_of " =~ \ "$word":([^ ]+) ]]; then word=${BASH_REMATCH[1]}; fi
      if [[ " $commands " == *" $word "* ]]; then
        page=${page:+$page }$word
        _headrace_page "$page"
      fi
    fi
  done
  COMPREPLY=()
  if [[ -n $option ]]; then
    if [[ $typed == = ]]; then typed=''; fi
    if [[ " $with_file " == *" $option "* ]]; then _headrace_paths -f "$typed"; fi
    if [[ " $with_folder " == *" $option "* ]]; then _headrace_paths -d "$typed"; fi
  elif [[ $typed == -* ]]; then
    if [[ $page == worker ]]; then
      flags=$(headrace worker --help 2>/dev/null | grep -oE '^  --[a-z-]+')
    fi
    mapfile -t COMPREPLY < <(compgen -W "$flags" -- "$typed")
  elif [[ -n $commands ]]; then
    mapfile -t COMPREPLY < <(compgen -W "$commands" -- "$typed")
  elif [[ " $with_folder " == *" - "* ]]; then
    _headrace_paths -f "$typed"
  fi
}

_headrace_paths() {
  compopt -o filenames 2>/dev/null
  mapfile -t COMPREPLY < <(compgen "$1" -- "$2")
}

complete -F _headrace headrace
)script";

constexpr const char* kZshCompletion = R"script(
_headrace() {
  local page='' word
  local -a subcommands flags
  local -A aliases_of
  _headrace_page ''
  while (( $#subcommands && CURRENT > 2 )); do
    if (( $#flags > 1 )) && [[ $words[2] == -* ]]; then
      subcommands=()
      break
    elif [[ $words[2] == (--node|--credential) ]]; then
      (( CURRENT > 3 )) || return 1
      shift words
      (( CURRENT-- ))
    else
      word=${aliases_of[$words[2]]:-$words[2]}
      if [[ $word != (-*|help) ]]; then
        page=${page:+$page }$word
        _headrace_page $page
      fi
    fi
    shift words
    (( CURRENT-- ))
  done
  local -i dashes=$words[(i)--]
  if (( dashes < CURRENT )); then
    shift $dashes words
    (( CURRENT -= dashes ))
    _normal
  elif [[ $page == worker ]]; then
    compadd -- ${=$(headrace worker --help 2>/dev/null | grep -oE '^  --[a-z-]+')}
  elif (( $#subcommands )) && [[ $PREFIX != -* ]]; then
    _describe command subcommands
  else
    _arguments $flags
  fi
}

# The script works both as the file _headrace in $fpath and when it is sourced.
if [[ $funcstack[1] == _headrace ]]; then
  _headrace "$@"
else
  compdef _headrace headrace
fi
)script";

bool mentions_file(std::string_view text) {
  return text.find("FILE") != std::string_view::npos || text.find("PATH") != std::string_view::npos;
}

bool mentions_folder(std::string_view text) {
  return text.find("DIR") != std::string_view::npos ||
         text.find("BACKUP") != std::string_view::npos;
}

bool takes_path(const HelpPage& page) {
  return mentions_file(page.synopsis) || mentions_folder(page.synopsis);
}

// A placeholder in brackets means that the value may be left out.
bool needs_value(const HelpOption& option) {
  return !option.value.empty() && !option.value.starts_with('[');
}

std::vector<std::string> spellings(const HelpOption& option) {
  if (option.letter.empty()) return {"--" + option.name};
  return {"--" + option.name, "-" + option.letter};
}

std::string bash_case(const HelpPage& page) {
  std::string commands, aliases, flags, with_value, with_file;
  std::string with_folder = takes_path(page) ? " -" : "";  // The dash stands for the arguments.
  for (const auto& group : page.groups) {
    for (const auto& command : group.commands) {
      commands += ' ' + command.name;
      for (const auto& alias : command.aliases) aliases += ' ' + alias + ':' + command.name;
    }
    for (const auto& option : group.options) {
      flags += " --" + option.name;
      for (const auto& spelling : spellings(option)) {
        if (needs_value(option)) with_value += ' ' + spelling;
        if (mentions_file(option.value)) with_file += ' ' + spelling;
        if (mentions_folder(option.value)) with_folder += ' ' + spelling;
      }
    }
  }
  const auto set = [](const char* name, const std::string& words) {
    return std::string("      ") + name + '=' + shell_quoted(words.empty() ? "" : words.substr(1)) +
           '\n';
  };
  return set("commands", commands) + set("aliases_of", aliases) +
         set("flags", flags.empty() ? " --help --version" : flags) + set("with_value", with_value) +
         set("with_file", with_file) + set("with_folder", with_folder);
}

// Escapes the characters that separate the parts of a specification for zsh's _arguments.
std::string zsh_escaped(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (std::string_view("[]:\\$`").find(c) != std::string_view::npos) escaped += '\\';
    escaped += c == '\n' ? ' ' : c;
  }
  return escaped;
}

std::string zsh_option(const HelpOption& option, const std::string& spelling) {
  const bool repeats = option.text.find("be repeated") != std::string::npos;
  auto spec = (repeats ? "*" : "") + spelling;
  if (needs_value(option)) spec += spelling.starts_with("--") ? '=' : '+';
  spec += '[' + zsh_escaped(option.text.substr(0, option.text.find(". "))) + ']';
  if (!needs_value(option)) return spec;
  const char* action = mentions_file(option.value) ? "_files" : "( )";
  return spec + ':' + zsh_escaped(option.value) + ':' +
         (mentions_folder(option.value) ? "_files -/" : action);
}

std::string zsh_case(const HelpPage& page) {
  const std::string indent = "\n        ";
  std::string commands, aliases;
  auto flags = shell_quoted(takes_path(page) ? "*:path:_files" : "*: :( )");
  for (const auto& group : page.groups) {
    for (const auto& command : group.commands) {
      commands += indent + shell_quoted(command.name + ':' + command.summary);
      for (const auto& alias : command.aliases) aliases += ' ' + alias + ' ' + command.name;
    }
    for (const auto& option : group.options) {
      for (const auto& spelling : spellings(option)) {
        flags += indent + shell_quoted(zsh_option(option, spelling));
      }
    }
  }
  return "      subcommands=(" + commands + ")\n      aliases_of=(" + aliases + ")\n      flags=(" +
         flags + ")\n";
}

std::string page_function(const std::vector<HelpPage>& pages,
                          std::string (*assignments)(const HelpPage&)) {
  std::string text = "_headrace_page() {\n  case $1 in\n";
  for (const auto& page : pages) {
    text += "    " + shell_quoted(page.command) + ")\n" + assignments(page) + "      ;;\n";
  }
  return text + "    *)\n" + assignments(HelpPage()) + "      ;;\n  esac\n}\n";
}

}  // namespace

int run_completion(const Arguments& arguments, const Program& program) {
  Options options(
      "completion", "SHELL",
      "Print a script with which the Tab key completes commands and options. SHELL is "
      "bash or zsh. To use the script, add this line to ~/.bashrc, or the same line with "
      "zsh to ~/.zshrc after compinit:\n\n"
      "  source <(headrace completion bash)\n\n"
      "The Debian package installs both scripts for you.");
  options.positional("shell");
  options.example("headrace completion bash");
  if (const auto code = options.parse(arguments)) return *code;
  const auto shell = options.text("shell");
  if (shell == "bash") {
    std::cout << "# Bash completion for headrace, made by `headrace completion bash`.\n"
              << page_function(all_help_pages(program), bash_case) << kBashCompletion;
  } else if (shell == "zsh") {
    std::cout << "#compdef headrace\n# Made by `headrace completion zsh`.\n"
              << page_function(all_help_pages(program), zsh_case) << kZshCompletion;
  } else {
    return options.wrong("there is no completion for " + shown(shell) + "; use bash or zsh");
  }
  return kDone;
}

}  // namespace headrace::cli
