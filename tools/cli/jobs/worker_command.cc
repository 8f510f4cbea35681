// `headrace worker`: executes `python -m headrace worker`, which does all the work.
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "core/store/backup_mark.h"
#include "nodes/runtime/start_checks.h"
#include "nodes/storage/data_directory.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/help_page.h"
#include "transport/system/programs.h"

namespace headrace::cli {
namespace {

// A plain folder named headrace, such as a data directory, is found too, but has no origin.
constexpr const char* kFindPackage =
    "import importlib.util as util, sys;"
    "sys.exit(not getattr(util.find_spec('headrace'), 'origin', None))";

// The interpreters to try, in order. A name without a folder is looked up in $PATH.
std::vector<std::string> python_interpreters() {
  const auto program = transport::own_program();
  std::vector<std::filesystem::path> folders{program.parent_path()};
  // A link or a script beside the interpreter may have started this program.
  const std::filesystem::path invoked = program_invocation_name;
  if (invoked.has_parent_path() && invoked != program) folders.push_back(invoked.parent_path());
  if (const char* environment = std::getenv("VIRTUAL_ENV"); environment && *environment) {
    folders.push_back(std::filesystem::path(environment) / "bin");
  }
  folders.emplace_back();
  std::vector<std::string> interpreters;
  for (const auto& folder : folders) {
    for (const char* name : {"python", "python3"}) interpreters.push_back((folder / name).string());
  }
  return interpreters;
}

enum class Interpreter { kMissing, kLacksPackage, kHasPackage };

Interpreter probe_interpreter(const std::string& python) {
  Arguments words{python, "-c", kFindPackage};
  pid_t child = 0;
  if (::posix_spawnp(&child, python.c_str(), nullptr, nullptr, transport::to_argv(words).data(),
                     environ) != 0) {
    return Interpreter::kMissing;
  }
  // If SIGCHLD is ignored, the status is lost. The interpreter then reports a missing package.
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
  return status == 0 ? Interpreter::kHasPackage : Interpreter::kLacksPackage;
}

// The Python package declares the options, and it may not be installed where the manual is made.
HelpPage worker_manual_page() {
  return {
      .command = "worker",
      .synopsis = "MODULE:APP [OPTION...]",
      .description =
          "Run the tasks of a Python application until SIGINT or SIGTERM. MODULE:APP names a "
          "headrace.App.\n\nThis command needs the Python package headrace. To see the options, "
          "activate your application's virtual environment and run \"headrace worker --help\".",
      .examples = {"headrace worker shop.tasks:app --processes 4"}};
}

// Empty without --data. The Python package parses all other options.
std::filesystem::path data_of_worker(const Arguments& arguments) {
  constexpr std::string_view kJoined = "--data=";
  std::string data;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i].starts_with(kJoined)) data = arguments[i].substr(kJoined.size());
    if (arguments[i] == "--data" && i + 1 < arguments.size()) data = arguments[i + 1];
  }
  return runtime::data_directory(data);
}

}  // namespace

int run_worker(const Arguments& arguments) {
  if (is_collecting_help()) {
    show_help(worker_manual_page());
    return kDone;
  }
  // Without an answer from a terminal, the worker's node refuses the backup.
  const auto is_yes = [](const std::string& word) { return word == "--yes" || word == "-y"; };
  if (const auto data = data_of_worker(arguments);
      !data.empty() && can_ask() && std::ranges::none_of(arguments, is_yes)) {
    if (const auto good = runtime::check_is_no_backup(data); !good) {
      if (const auto code = ask_about_harm(good.error(), "start on this backup")) return *code;
      unmark_unused_backup(data);
    }
  }
  std::string tried;
  for (const auto& python : python_interpreters()) {
    const auto found = probe_interpreter(python);
    if (found == Interpreter::kMissing) continue;
    if (found == Interpreter::kLacksPackage) {
      tried += (tried.empty() ? "" : ", ") + python;
      continue;
    }
    return execute({python, "-m", "headrace", "worker"}, arguments);
  }
  return failure({Code::kNotFound,
                  "the worker needs the Python package headrace, but " +
                      (tried.empty() ? "no Python interpreter was found"
                                     : "the package is not installed for " + tried) +
                      "; activate your application's virtual environment, and install the package "
                      "there with pip"});
}

}  // namespace headrace::cli
