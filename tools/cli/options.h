// The command line of one command: Boost.Program_options with the options that all commands share,
// and errors in one line.
#pragma once

#include <boost/program_options.hpp>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/time.h"
#include "tools/cli/command.h"
#include "tools/cli/help_page.h"

namespace headrace::cli {

namespace po = boost::program_options;

class Options final {
 public:
  // `command`: the words that lead to it; `synopsis`: what follows them, but for the options.
  // The help wraps `description`. A blank line separates paragraphs, and an indented line is kept
  // as it is. A command declares all its options, and does nothing else, before it calls parse().
  Options(std::string command, std::string synopsis, std::string description);

  // To declare the command's own options with. The help adds "Default: X." to the text of an option
  // that has a default value, unless the text has the word "default".
  po::options_description_easy_init add() { return group("Options"); }
  // Like add(), for the options under a title. The same title continues the group.
  po::options_description_easy_init group(const std::string& title);
  // Adds a command line to the end of the help, which wraps the line.
  void example(std::string line) { examples_.push_back(std::move(line)); }
  // Accepts --ALIAS for the flag --NAME. The help does not list the alias.
  void alias(const std::string& alias, const std::string& name) { aliases_[alias] = name; }
  // Declares --wide, for a command that prints a Table.
  void prints_table();
  // A value that stands without an option's name, in the order of declaration; must be there.
  void positional(const std::string& name);
  // Any number of values behind those.
  void rest(const std::string& name);
  // --node and the flags for a secure link, for commands that reach a running node.
  void reaches_node();
  void declare_node();  // The same without the flags for a secure link.
  // Lists a command below this one in the help. The caller runs that command instead of parse().
  void subcommand(const Command& command) {
    subcommands_.push_back({std::string(command.name), std::string(command.summary)});
  }
  // Whether --node or $HEADRACE_NODE names the node.
  bool names_node() const;

  // Nothing: go on. Else the exit code: help or version was asked for, or the line is wrong.
  std::optional<int> parse(const Arguments& arguments);

  // What a file says, once the command line is parsed, which goes before it. `flag`: the one value
  // is true or false. kInvalid: no such option, or no such value.
  Result<void> set_unless_given(const std::string& name, const std::vector<std::string>& values,
                                bool flag);

  bool has(const std::string& name) const { return values_.count(name) > 0; }
  bool given(const std::string& name) const { return has(name) && !values_[name].defaulted(); }
  template <typename T>
  const T& get(const std::string& name) const {
    return values_[name].as<T>();
  }
  std::string text(const std::string& name) const { return get<std::string>(name); }
  std::string text_or_empty(const std::string& name) const { return has(name) ? text(name) : ""; }
  // 0 if it is not there, and kLongestDuration for "unlimited". kInvalid.
  Result<Millis> duration(const std::string& name) const;
  // Reads the option with parse_time(). Empty if the option is not there. kInvalid.
  Result<std::optional<WallTime>> time(const std::string& name) const;
  // All values of an option that may be repeated.
  std::vector<std::string> all(const std::string& name) const;
  // kInvalid if it is not between the two, both included.
  Result<std::uint64_t> number(const std::string& name, std::uint64_t low,
                               std::uint64_t high) const;
  bool json() const { return has("json"); }
  // Whether output keeps all columns and full IDs: with --wide, or if it goes to a pipe or a file.
  bool wide() const;

  int wrong(std::string_view message) const { return usage_error(command_, message); }

 private:
  struct Group {
    std::string title;
    po::options_description options;
  };

  po::options_description declared() const;
  HelpPage help_page() const;
  std::string message_of(const po::error& error) const;
  void store(const Arguments& arguments);

  std::string command_;
  std::string synopsis_;
  std::string description_;
  std::deque<Group> groups_;  // A deque, because group() hands out pointers into it.
  std::vector<std::string> examples_;
  std::vector<HelpCommand> subcommands_;
  std::map<std::string, std::string> aliases_;
  std::map<std::string, std::string> bad_numbers_;  // By option. number() reports them.
  po::options_description hidden_;
  po::positional_options_description positions_;
  std::vector<std::string> required_;
  po::variables_map values_;
};

// Reads one value of the option `name`, like Options::duration().
Result<Millis> option_duration(const std::string& name, const std::string& text);

po::typed_value<std::string>* text_value(const char* name);
po::typed_value<std::vector<std::string>>* texts_value(const char* name);  // may be repeated
// For an option that number() reads.
po::typed_value<std::int64_t>* number_value(std::int64_t default_value);
po::typed_value<std::int64_t>* number_value();

}  // namespace headrace::cli
