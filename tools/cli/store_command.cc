// `headrace store`: what a node keeps on its disk.
#include <iostream>

#include "core/job_store/numbering.h"
#include "core/store/backup.h"
#include "nodes/storage/data_directory.h"
#include "tools/cli/commands.h"
#include "tools/cli/data_option.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/store_offline.h"
#include "transport/file_limit.h"

namespace headrace::cli {

int run_store_backup(const Arguments& arguments) {
  Options options(
      "store backup", "DIR [OPTION...]",
      "Copies a node's data directory to the new directory DIR, on this machine, while "
      "the node runs\nor not. It is one moment of all jobs, settings and registrations, "
      "with the node's identity:\nthe copy is the same node. Never run both. To restore, "
      "put it in the place of the original.");
  options.add()("data", po::value<std::string>()->value_name("DIR"), kDataHelp);
  options.positional("dir");
  if (const auto code = options.parse(arguments)) return *code;
  const auto data = data_of(options);
  if (!data) return options.wrong(data.error().message);
  const auto target = runtime::data_directory(options.text("dir"));
  if (target.empty()) return options.wrong("DIR must not be empty");
  transport::raise_file_limit();
  const auto made = back_up(runtime::data_directory(*data), target, job::renumber_copy);
  if (!made) return ended(options, made.error());
  if (options.json()) {
    std::cout << line({{"dir", target.string()}, {"rows", made->rows}, {"bytes", made->bytes}})
              << '\n';
  } else {
    std::cout << target.string() << ": " << made->rows << " rows, " << made->bytes << " bytes\n";
  }
  return kDone;
}

int run_store(const Arguments& arguments) {
  return dispatch("store", "What a node keeps on its disk.",
                  {{"backup", "copy it, also while the node runs", run_store_backup},
                   {"check", "read all of it, and tell what is damaged", run_store_check},
                   {"dump", "print its rows", run_store_dump},
                   {"repair", "save what can be read into a new directory", run_store_repair}},
                  arguments);
}

}  // namespace headrace::cli
