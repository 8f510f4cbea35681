// The command line of one command: Boost.Program_options with the options that all commands share,
// and errors in one line.
#pragma once

#include <boost/program_options.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/time.h"
#include "tools/cli/command.h"

namespace headrace::cli {

namespace po = boost::program_options;

class Options final {
 public:
  // `command`: the words that lead to it; `synopsis`: what follows them, but for the options.
  Options(std::string command, std::string synopsis, std::string summary);

  // To declare the command's own options with.
  po::options_description_easy_init add() { return own_.add_options(); }
  // A value that stands without an option's name, in the order of declaration; must be there.
  void positional(const std::string& name);
  // Any number of values behind those.
  void rest(const std::string& name);
  // --node and the flags for a secure link, for commands that reach a running node.
  void reaches_node();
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
  Result<Millis> duration(const std::string& name) const;  // 0 if it is not there; kInvalid
  // All values of an option that may be repeated.
  std::vector<std::string> all(const std::string& name) const;
  // kInvalid if it is not between the two, both included.
  Result<std::uint64_t> number(const std::string& name, std::uint64_t low,
                               std::uint64_t high) const;
  bool json() const { return has("json"); }

  int wrong(std::string_view message) const { return usage_error(command_, message); }

 private:
  void print_help() const;

  std::string command_;
  std::string synopsis_;
  std::string summary_;
  po::options_description own_{"options", 100};
  po::options_description hidden_;
  po::positional_options_description positions_;
  std::vector<std::string> required_;
  po::variables_map values_;
};

po::typed_value<std::string>* text_value(const char* name);
po::typed_value<std::vector<std::string>>* texts_value(const char* name);  // may be repeated
// For an option that number() reads.
po::typed_value<std::int64_t>* number_value(std::int64_t default_value);

// A number of seconds, fractions included, up to a hundred years: "1.5". kInvalid.
Result<Millis> parse_seconds(std::string_view text);

}  // namespace headrace::cli
