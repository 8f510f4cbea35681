// `headrace job add --lines`: adds one job for each JSON object of a file or a pipe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "headrace/client.h"
#include "tools/cli/jobs/json_records.h"

namespace headrace::cli {

using TakeRecord = std::function<Result<void>(const JsonRecord& record)>;
// Passes each record of a file to `take`, until `take` fails. The file "-" is standard input.
Result<void> read_records(const std::string& file, const TakeRecord& take);
tl::unexpected<Error> error_at_line(std::uint64_t line, const Error& error);

struct JobLines {
  std::string file;        // "-" is standard input.
  JobSpec defaults;        // From the command line. Without a topic, each line must name one.
  std::uint64_t skip = 0;  // The number of jobs at the start that are not added.
  bool json = false;
};

// Adds the jobs in order and in batches, and prints their IDs. Stops at the first job that cannot
// be added. The error then names the job's line and says which jobs were added. Returns the number
// of jobs. SIGINT and SIGTERM end the program between two batches, with the same report.
Result<std::uint64_t> add_job_lines(Client& client, const JobLines& lines);

}  // namespace headrace::cli
