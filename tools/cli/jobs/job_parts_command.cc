// `headrace job parts`: prints the outcomes that a parent in a workflow has of its parts.
#include <iostream>

#include "tools/cli/commands.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/safe_output.h"

namespace headrace::cli {
namespace {

void print_part_as_json(const JobPart& part) {
  std::cout << line({{"index", part.index},
                     {"id", part.id.hex()},
                     {"state", to_string(part.state)},
                     {"result", to_json(part.result)},
                     {"error", part.error.empty() ? Json() : Json(part.error)},
                     {"finished", format_rfc3339(part.finished)},
                     {"retried_as", part.retried_as ? Json(part.retried_as->hex()) : Json()}}) +
                   '\n';
}

void print_part_result(const JobPart& part) {
  if (part.state != JobState::kSucceeded) return;
  if (const auto* blob = part.result.get_if<Blob>()) return print_data(blob->data);
  auto text = part.result.as<std::string>().value_or(line(to_json(part.result)));
  if (!text.ends_with('\n')) text += '\n';
  print_data(text);
}

}  // namespace

int run_job_parts(const Arguments& arguments) {
  Options options(
      "job parts", "ID [OPTION...]",
      "Print the outcome of each finished part of a job in a workflow, as one line of JSON. The "
      "lines are in the order of the parts, and have the keys index, id, state, result, error, "
      "finished and retried_as. For a job without parts, the command prints nothing.\n\n"
      "A shell worker's command reads the parts of its own job with the ID in $HEADRACE_ID. The "
      "outcomes are deleted when the job succeeds.");
  options.positional("id");
  options.add()("results",
                "Print only the results of the parts that have succeeded. A string is printed as "
                "it is, and any other value as JSON. Each result ends with a newline, except for "
                "binary data.");
  options.reaches_node();
  options.example("headrace job parts 3fa1c07e");
  options.example("headrace job parts \"$HEADRACE_ID\" --results");
  if (const auto code = options.parse(arguments)) return *code;
  if (const auto good = check_id_part(options.text("id")); !good)
    return options.wrong(good.error().message);
  if (options.has("results") && options.json())
    return options.wrong("give either --results or --json, but not both");
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto job = resolve_id(*client, options.text("id")).and_then([&](const JobId& id) {
    return client->get(id, Millis{30000});
  });
  if (!job) return ended(options, job.error());
  if (!job->parts) return kDone;
  if (const auto& copy = job->retried_as) {
    return failure({Code::kNotFound, "job " + job->id.hex() +
                                         " was retried, so the outcomes of its parts are at its "
                                         "copy " +
                                         copy->hex()});
  }
  const auto reader = client->jobs().part_reader(job->id);
  if (!reader) return failure(reader.error());
  const auto print = options.has("results") ? print_part_result : print_part_as_json;
  for (std::optional<std::size_t> from = 0; from && std::cout;) {
    const auto page = reader->page(*from);
    if (!page) return failure(page.error());
    for (const JobPart& part : page->parts) print(part);
    from = page->next;
  }
  return kDone;
}

}  // namespace headrace::cli
