#include "tools/cli/data_option.h"

#include <cstdlib>

#include "core/base/utf8.h"
#include "nodes/storage/data_directory.h"

namespace headrace::cli {

Result<std::filesystem::path> data_of(const Options& options) {
  if (options.has("data")) {
    if (options.text("data").empty())
      return fail(Code::kInvalid, "option --data: must not be empty");
    return options.text("data");
  }
  const auto variable = [](const char* name) -> std::filesystem::path {
    const char* value = std::getenv(name);
    return value != nullptr ? value : "";
  };
  // The XDG specification says that a relative path is to be ignored.
  if (const auto state = variable("XDG_STATE_HOME"); state.is_absolute()) return state / "headrace";
  if (const auto home = variable("HOME"); !home.empty()) return home / ".local/state/headrace";
  return fail(Code::kInvalid,
              "no default data directory: neither XDG_STATE_HOME nor HOME is set; pass --data DIR");
}

void declare_data(Options& options) {
  options.group("Data directory")("data", text_value("DIR"), kDataHelp)(
      "config", text_value("FILE"),
      "Use the data directory of the daemon that runs with this configuration file.");
}

Result<void> check_data_of_file(const Options& options, const daemon::FileOption& option) {
  namespace fs = std::filesystem;
  if (option.name != "data" || option.values.size() != 1 || options.has("data")) return {};
  std::error_code unknown;
  const fs::path file = fs::absolute(options.text("config"), unknown), data = option.values.front();
  const bool is_in_home = runtime::data_directory(data) != runtime::data_directory("." / data);
  if (data.is_absolute() || is_in_home || fs::equivalent(file.parent_path(), ".", unknown))
    return {};
  const fs::path beside_file = (file.parent_path() / data).lexically_normal();
  const bool has_other_store =
      fs::exists(beside_file / "db", unknown) && !fs::equivalent(beside_file, data, unknown);
  const bool has_other_file =
      fs::exists(file.filename(), unknown) && !fs::equivalent(file, file.filename(), unknown);
  if (!has_other_store && !has_other_file) return {};
  return fail(Code::kInvalid,
              option.where + "data starts at the working directory, and so means " +
                  printable(runtime::data_directory(data).native()) + ", but the file may mean " +
                  printable(beside_file.native()) +
                  "; write an absolute path, or run the command in the folder of the file");
}

Result<std::filesystem::path> stored_data_of(const Options& options) {
  if (options.has("config") && !options.has("data")) {
    const auto file = daemon::read_node_file(options.text("config"));
    if (!file) return fail(file.error());
    for (const auto& option : file->options) {
      if (option.name != "data") continue;
      if (option.values.size() != 1 || option.values.front().empty() || option.flag) {
        return fail(Code::kInvalid, option.where + "data must be the path of one directory");
      }
      return check_data_of_file(options, option).map([&] {
        return runtime::data_directory(option.values.front());
      });
    }
  }
  if (!options.has("data") && !options.has("config") && options.names_node()) {
    return fail(Code::kInvalid,
                "$HEADRACE_NODE names a node, which may not use the default data directory; name "
                "the directory with --data or --config");
  }
  return data_of(options).map([](const auto& data) { return runtime::data_directory(data); });
}

}  // namespace headrace::cli
