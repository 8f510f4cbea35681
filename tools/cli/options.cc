#include "tools/cli/options.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <utility>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/client.h"
#include "tools/cli/security_options.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::string node_in_environment() {
  const char* named = std::getenv("HEADRACE_NODE");
  return named != nullptr ? named : "";
}

// Turns `--node A --node B` into `--node A,B`.
void merge_node_options(std::vector<po::option>& options) {
  const auto is_node = [](const po::option& one) {
    return one.string_key == "node" && one.value.size() == 1;
  };
  const auto first = std::ranges::find_if(options, is_node);
  if (first == options.end()) return;
  for (auto other = std::next(first); other != options.end(); ++other) {
    if (is_node(*other)) first->value.front() += ',' + other->value.front();
  }
  options.erase(std::remove_if(std::next(first), options.end(), is_node), options.end());
}

// "-p" and "--priority" as they were given, for messages.
std::string dashed(const std::string& name) {
  return name.starts_with('-') ? name : (name.size() == 1 ? "-" : "--") + name;
}

// Marks an option that Options::number() reads. Only that function knows the range.
class RangedNumber final : public po::typed_value<std::int64_t> {
 public:
  RangedNumber() : po::typed_value<std::int64_t>(nullptr) {}
};

bool is_whole_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

HelpOption help_of(const po::option_description& option) {
  HelpOption help{.name = option.long_name(), .text = option.description()};
  const auto letter = option.canonical_display_name(po::command_line_style::allow_dash_for_short);
  if (letter.size() == 2 && letter.front() == '-') help.letter = letter.substr(1);
  // Boost gives the placeholder and the default as "N (=10)".
  const auto parameter = option.format_parameter();
  const auto split = parameter.find(" (=");
  help.value = parameter.substr(0, split);
  if (split != std::string::npos && upper_case(help.text).find("DEFAULT") == std::string::npos) {
    help.text += help.text.ends_with('.') ? "" : ".";
    help.text += " Default: " + parameter.substr(split + 3, parameter.size() - split - 4) + ".";
  }
  return help;
}

}  // namespace

Options::Options(std::string command, std::string synopsis, std::string description)
    : command_(std::move(command)),
      synopsis_(std::move(synopsis)),
      description_(std::move(description)) {}

po::options_description_easy_init Options::group(const std::string& title) {
  const auto found = std::ranges::find(groups_, title, &Group::title);
  if (found != groups_.end()) return found->options.add_options();
  groups_.push_back({title, po::options_description()});
  return groups_.back().options.add_options();
}

void Options::prints_table() {
  group(kGeneralOptions)("wide", "Show all columns in full, even in a narrow terminal.");
}

bool Options::wide() const { return has("wide") || !stdout_is_terminal(); }

void Options::positional(const std::string& name) {
  hidden_.add_options()(name.c_str(), po::value<std::string>());
  positions_.add(name.c_str(), 1);
  required_.push_back(name);
}

void Options::rest(const std::string& name) {
  hidden_.add_options()(name.c_str(), po::value<std::vector<std::string>>());
  positions_.add(name.c_str(), -1);
}

void Options::declare_node() {
  auto node = node_in_environment();
  if (node.empty()) node = kDefaultEndpoint;
  group(kConnectionOptions)(
      "node", po::value<std::string>()->default_value(node)->value_name("ENDPOINT"),
      "The running node to use, as HOST:PORT or as the name of a member. With several nodes, "
      "repeated or separated by commas, the command uses the first that leads to a replica set, or "
      "else the first that answers. Default: $HEADRACE_NODE, or else the endpoints that "
      "pairing has saved for the credential, or else 127.0.0.1:7420.");
  group(kConnectionOptions)("owner", text_value("NAME"),
                            "Store new work only in this replica set or node, or else fail.");
}

void Options::reaches_node() {
  declare_node();
  declare_link_security(*this, kConnectionOptions);
}

bool Options::names_node() const { return given("node") || !node_in_environment().empty(); }

po::options_description Options::declared() const {
  po::options_description all;
  for (const auto& group : groups_) all.add(group.options);
  return all;
}

HelpPage Options::help_page() const {
  HelpPage page{.command = command_,
                .synopsis = synopsis_,
                .description = description_,
                .examples = examples_};
  if (!subcommands_.empty()) page.groups.push_back({.title = "Commands", .commands = subcommands_});
  for (const auto& group : groups_) {
    if (group.options.options().empty()) continue;
    page.groups.push_back({.title = group.title});
    for (const auto& option : group.options.options()) {
      page.groups.back().options.push_back(help_of(*option));
    }
  }
  for (const char* last : {kConnectionOptions, kGeneralOptions}) {
    std::stable_partition(page.groups.begin(), page.groups.end(),
                          [&](const HelpGroup& group) { return group.title != last; });
  }
  return page;
}

std::string Options::message_of(const po::error& error) const {
  if (const auto* unknown = dynamic_cast<const po::unknown_option*>(&error)) {
    auto given = unknown->get_option_name();
    given = dashed(given.substr(0, given.find('=')));  // a value after `=` may be a password
    std::vector<std::string> names;
    const auto all = declared();
    for (const auto& option : all.options()) names.push_back("--" + option->long_name());
    return "unknown option " + shown(given) + did_you_mean(given, names);
  }
  if (const auto* twice = dynamic_cast<const po::multiple_occurrences*>(&error)) {
    return "option " + dashed(twice->get_option_name()) + " is given more than once";
  }
  if (const auto* bad = dynamic_cast<const po::validation_error*>(&error)) {
    return "option " + dashed(bad->get_option_name()) + ": " + printable(bad->what());
  }
  return printable(error.what());
}

void Options::store(const Arguments& arguments) {
  auto all = declared();
  all.add(hidden_);
  for (const auto& [alias, name] : aliases_) all.add_options()(alias.c_str(), "");
  const auto style = po::command_line_style::unix_style ^ po::command_line_style::allow_guessing;
  auto parsed =
      po::command_line_parser(arguments).options(all).positional(positions_).style(style).run();
  for (auto& option : parsed.options) {
    if (aliases_.contains(option.string_key)) option.string_key = aliases_[option.string_key];
    const auto* known = all.find_nothrow(option.string_key, false);
    if (known == nullptr || option.value.empty() || is_whole_number(option.value.front())) continue;
    if (dynamic_cast<const RangedNumber*>(known->semantic().get()) != nullptr) {
      bad_numbers_[option.string_key] = std::exchange(option.value.front(), "-1");
    }
  }
  merge_node_options(parsed.options);
  po::store(parsed, values_);
  po::notify(values_);
}

std::optional<int> Options::parse(const Arguments& arguments) {
  auto general = group(kGeneralOptions);
  general("json", "Print results and errors as JSON.");
  general("help,h", "Print this help.");
  general("version", "Print the version.");
  try {
    store(arguments);
  } catch (const po::too_many_positional_options_error&) {
    if (positions_.max_total_count() == 0) return wrong("this command takes options only");
    return wrong("too many arguments; the form is " + synopsis_);
  } catch (const po::error& error) {
    return wrong(message_of(error));
  }
  print_errors_as_json(json());
  if (has("help")) {
    show_help(help_page());
    return kDone;
  }
  if (has("version")) {
    print_version();
    return kDone;
  }
  for (const auto& name : required_) {
    if (!has(name)) return wrong(upper_case(name) + " is missing");
  }
  if (const auto path = credential_path(*this); !path) return wrong(path.error().message);
  return {};
}

Result<void> Options::set_unless_given(const std::string& name,
                                       const std::vector<std::string>& values, bool flag) {
  const auto own = declared();
  const auto* known = own.find_nothrow(name, false);
  if (known == nullptr) {
    std::vector<std::string> names;
    for (const auto& option : own.options()) names.push_back(option->long_name());
    return fail(Code::kInvalid, "unknown key " + shown(name) + did_you_mean(name, names));
  }
  const bool takes_none = known->semantic()->max_tokens() == 0;
  if (takes_none != flag) {
    return fail(Code::kInvalid, name + (flag ? ": takes a value" : ": give true or false"));
  }
  if (flag && values.front() == "false") return {};
  po::parsed_options parsed(&own);
  po::option option(name, flag ? std::vector<std::string>() : values);
  parsed.options.push_back(std::move(option));
  try {
    po::store(parsed, values_);
  } catch (const po::error& error) {
    return fail(Code::kInvalid, message_of(error));
  }
  return {};
}

std::vector<std::string> Options::all(const std::string& name) const {
  return has(name) ? get<std::vector<std::string>>(name) : std::vector<std::string>();
}

Result<std::uint64_t> Options::number(const std::string& name, std::uint64_t low,
                                      std::uint64_t high) const {
  if (const auto bad = bad_numbers_.find(name); bad != bad_numbers_.end()) {
    return fail(Code::kInvalid, "option --" + name + ": " + shown(bad->second) +
                                    " is not a whole number between " + std::to_string(low) +
                                    " and " + std::to_string(high));
  }
  const auto number = get<std::int64_t>(name);
  if (std::cmp_less(number, low) || std::cmp_greater(number, high)) {
    return fail(Code::kInvalid, "option --" + name + ": " + std::to_string(number) +
                                    " is not between " + std::to_string(low) + " and " +
                                    std::to_string(high));
  }
  return static_cast<std::uint64_t>(number);
}

Result<Millis> Options::duration(const std::string& name) const {
  return has(name) ? option_duration(name, text(name)) : Millis{0};
}

Result<Millis> option_duration(const std::string& name, const std::string& text) {
  if (plain_name(text) == "unlimited") return kLongestDuration;
  auto span = parse_duration(text);
  if (!span) span.error().message.insert(0, "option --" + name + ": ");
  return span;
}

Result<std::optional<WallTime>> Options::time(const std::string& name) const {
  if (!has(name)) return std::optional<WallTime>();
  const auto parsed = parse_time(text(name));
  if (!parsed) return fail(Code::kInvalid, "option --" + name + ": " + parsed.error().message);
  return std::optional(*parsed);
}

po::typed_value<std::string>* text_value(const char* name) { return po::value<std::string>()->value_name(name); }

po::typed_value<std::vector<std::string>>* texts_value(const char* name) {
  return po::value<std::vector<std::string>>()->value_name(name);
}

po::typed_value<std::int64_t>* number_value(std::int64_t default_value) {
  return number_value()->default_value(default_value);
}

po::typed_value<std::int64_t>* number_value() { return (new RangedNumber)->value_name("N"); }

}  // namespace headrace::cli
