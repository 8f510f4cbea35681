#include "tools/cli/store/store_offline.h"

#include <iostream>

#include "core/job_store/mend.h"
#include "core/job_store/rows.h"
#include "core/job_store/segment.h"
#include "core/store/meta.h"
#include "core/store/quarantine.h"
#include "core/store/repair.h"
#include "nodes/runtime/start_checks.h"
#include "nodes/storage/data_directory.h"
#include "tools/cli/data_option.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/store/store_replica.h"
#include "tools/cli/store/stored_jobs.h"
#include "tools/cli/table.h"
#include "transport/system/file_limit.h"

namespace headrace::cli {
namespace {

// Adds --data and --config, and reads the argument "directory" if it is declared. Returns nothing
// to continue, or else the exit code.
std::optional<int> parse_with_data(Options& options, const Arguments& arguments,
                                   std::filesystem::path& data) {
  declare_data(options);
  if (const auto code = options.parse(arguments)) return code;
  if (const auto named = options.all("directory"); !named.empty()) {
    if (named.size() > 1 || named.front().empty() || options.has("data") || options.has("config"))
      return options.wrong("name one directory: as DIR, with --data or with --config");
    data = runtime::data_directory(named.front());
    return {};
  }
  const auto given = stored_data_of(options);
  if (!given) return options.wrong(given.error().message);
  data = *given;
  return {};
}

bool identity_is_whole(const std::filesystem::path& data) {
  return !owner_of_directory(data).is_zero();
}
constexpr const char* kNoIdentity =
    "identity.key is missing or unreadable: without it, this node gets a new identity";

std::string space_name(char letter) {
  const std::string name(1, letter);
  return letter > ' ' && letter <= '~' ? name : to_hex(name);
}

const char* what_is_in(char letter) {
  switch (letter) {
    case 'E': return "errors of jobs";
    case 'G': return "index of tags";
    case 'H': return "history of job counts";
    case 'P': return "ids of durable events";
    case 'J': return "contents of jobs";
    case 'K': return "retained events";
    case 'L': return "lanes";
    case 'M': return "order of callers' adds";
    case 'Q': return "marks of streams";
    case 'N': return "notes of jobs";
    case 'O': return "streams and inboxes";
    case 'R': return "kept registrations";
    case 'S': return "standings of jobs";
    case 'T': return "marks of schedules";
    case 'U': return "unique keys";
    case 'V': return "views";
    case 'W': return "outcomes of parts";
    case 'i': return "ids of jobs";
    case 'm': return "facts of store and node";
    case 'o': return "results";
    case 'p': return "payloads";
    case 'q': return "quarantine";
    case 's': return "shared records";
    case 'w': return "large results of parts";
    case 'z': return "log and votes of a replica";
    default: return "-";
  }
}

Json survey_json(const Survey& found) {
  const auto counts = [](const Survey::Count& count) {
    return Json{{"rows", count.rows}, {"bytes", count.bytes}, {"unreadable", count.unreadable}};
  };
  auto json = counts(found.total());
  json["sound"] = found.sound();
  json["lost"] = found.files.lost || found.total().unreadable > 0;
  json["damage"] = found.files.damage;
  json["notes"] = found.files.notes;
  auto& spaces = json["spaces"] = Json::object();
  for (const auto& [letter, count] : found.spaces) spaces[space_name(letter)] = counts(count);
  return json;
}

void print_findings(std::ostream& out, const Survey& found) {
  for (const auto& what : found.files.notes) out << "note: " << what << '\n';
  for (const auto& what : found.files.damage) out << "damage: " << what << '\n';
  if (const auto rows = found.total().unreadable) out << "damage: " << rows << " unreadable rows\n";
}

void print_survey(const Survey& found) {
  std::vector<std::vector<std::string>> rows{{"SPACE", "ROWS", "BYTES", "UNREADABLE", "WHAT"}};
  for (const auto& [letter, count] : found.spaces) {
    rows.push_back({space_name(letter), std::to_string(count.rows), std::to_string(count.bytes),
                    std::to_string(count.unreadable), what_is_in(letter)});
  }
  std::cout << table(rows);
  print_findings(std::cout, found);
}

// Like survey(), with a note if this release cannot open the store.
Result<Survey> survey_with_format(const std::filesystem::path& data) {
  MemoryStore format_row;
  auto found = survey(data, [&](BytesView key, BytesView value) -> Result<void> {
    if (key != keys::meta("format").view()) return {};
    WriteBatch batch;
    batch.put(key, value);
    return format_row.write(batch, true);
  });
  const auto read =
      format_row.snapshot().and_then([](const auto& rows) { return meta::format_version(*rows); });
  const auto format = read ? read->value_or(0) : 0;  // The survey reports an unreadable row.
  if (!found || format <= meta::kFormatVersion) return found;
  found->files.notes.push_back("the store has format " + std::to_string(format) +
                               ", which only a newer release can open");
  return found;
}

constexpr const char* kAfterReplicaDamage =
    "When the node runs, the primary of its set rebuilds the replica. If no other\n"
    "host has an intact replica, `headrace replicas recover` saves what is left.\n";

// Secrets are the private key and the passwords of actions, also in quarantined rows.
bool holds_secrets(BytesView key) {
  while (keys::in_space(key, keys::Space::kQuarantine)) key.remove_prefix(1);
  return key == keys::meta("identity").view() || keys::in_space(key, keys::Space::kRegistration);
}

Json jobs_in(BytesView contents) {
  auto jobs = Json::array();
  job::each_entry(wire::Reader(contents), [&](unsigned, BytesView entry) {
    job::Job one;
    if (decode_contents(entry, one)) jobs.push_back({{"id", one.id.hex()}, {"topic", one.topic}});
  });
  return jobs;
}

Json row_json(BytesView key, BytesView value) {
  Json row{{"space", space_name(key.empty() ? '\0' : key[0])},
           {"key", to_hex(key)},
           {"bytes", value.size()}};
  if (keys::in_space(key, keys::Space::kQuarantine)) {
    if (const auto aside = open_quarantined(value)) {
      row["reason"] = aside->reason;
      key.remove_prefix(1);
      value = aside->value;
    }
  }
  const auto opened = record::open(value);
  row["version"] = opened ? Json(opened->version) : Json();
  row["body_base64"] = holds_secrets(key) ? Json() : Json(base64(opened ? opened->body : value));
  if (opened && keys::in_space(key, keys::Space::kContents)) row["jobs"] = jobs_in(opened->body);
  return row;
}

void print_repair(Repaired done, const job::RepairResult& jobs) {
  std::vector<std::vector<std::string>> rows{{"SPACE", "BEFORE", "AFTER", "WHAT"}};
  for (const auto& [letter, count] : done.after.spaces) done.before.spaces.try_emplace(letter);
  for (const auto& [letter, count] : done.before.spaces) {
    rows.push_back({space_name(letter), std::to_string(count.rows),
                    std::to_string(done.after.spaces[letter].rows), what_is_in(letter)});
  }
  std::cout << table(rows);
  print_findings(std::cout, done.before);
  if (jobs.unfinished + jobs.ended + jobs.lost > 0) {
    std::cout << "jobs: " << jobs.unfinished << " unfinished (" << jobs.without_payload
              << " without their payload),\n      " << jobs.ended << " ended ("
              << jobs.without_result << " without their result), " << jobs.lost
              << " known to be lost\n";
  }
  if (done.before.files.lost || done.before.total().unreadable > 0) {
    std::cout << "What the lost parts added is gone, and what they ended or erased is back: jobs "
                 "and events may be missing, or run again.\n";
  }
}

}  // namespace

int run_store_check(const Arguments& arguments) {
  Options options(
      "store check", "[DIR] [OPTION...]",
      "Read a whole data directory or backup, count its rows and report damage. The exit code is 1 "
      "if there is damage. No node may be using the directory, and nothing is changed.");
  options.rest("directory");
  options.example("headrace store check /backup/monday");
  std::filesystem::path data;
  if (const auto code = parse_with_data(options, arguments, data)) return *code;
  auto found = survey_with_format(data);
  if (!found) return ended(options, found.error());
  if (!identity_is_whole(data)) found->files.damage.emplace_back(kNoIdentity);
  const auto surveyed = survey_replica(data);
  if (!surveyed) return failure(surveyed.error());
  const std::optional<Survey>& replica = *surveyed;
  const bool sound = found->sound() && (!replica || replica->sound());
  if (options.json()) {
    auto json = survey_json(*found);
    json["sound"] = sound;
    if (replica) json["replica"] = survey_json(*replica);
    std::cout << line(json) << '\n';
    return sound ? kDone : kFailure;
  }
  print_survey(*found);
  if (replica) {
    std::cout << "\nThe replica:\n";
    print_survey(*replica);
    if (!replica->sound()) std::cout << kAfterReplicaDamage;
  }
  std::cout << data.string();
  if (found->sound()) {
    std::cout << (sound ? " is sound\n" : " has a damaged replica\n");
  } else {
    std::cout << " is damaged; `headrace store repair` saves what is left\n";
  }
  return sound ? kDone : kFailure;
}

int run_store_dump(const Arguments& arguments) {
  Options options(
      "store dump", "[DIR] [OPTION...]",
      "Print a line for each row of a data directory or backup. The exit code is 1 if there is "
      "damage. No node may be using the directory, and nothing is changed.\n\n"
      "With --json, the lines include the values, except for the node's key and the stored "
      "registrations. To see only the jobs, use \"headrace job list --data DIR\". To see "
      "the rows of a host's replica, name the directory DIR/replica.");
  options.rest("directory");
  options.example("headrace store dump /backup/monday --json");
  std::filesystem::path data;
  if (const auto code = parse_with_data(options, arguments, data)) return *code;
  const auto found = survey(data, [&](BytesView key, BytesView value) -> Result<void> {
    if (options.json()) {
      std::cout << line(row_json(key, value)) << '\n';
    } else {
      std::cout << space_name(key.empty() ? '\0' : key[0]) << ' ' << to_hex(key) << ' '
                << value.size() << (record::open(value) ? "\n" : " unreadable\n");
    }
    if (!std::cout) return fail(Code::kStore, "cannot write the output");
    return {};
  });
  if (!found) return ended(options, found.error());
  print_findings(std::cerr, *found);
  return found->sound() ? kDone : kFailure;
}

int run_store_repair(const Arguments& arguments) {
  Options options(
      "store repair", "DIR [OPTION...]",
      "Copy what can be read of a damaged data directory into the new directory DIR, and report "
      "what is lost. The original is not changed. Then use \"headrace store restore DIR\".\n\n"
      "The copy is the same node as the original, so never run both.");
  options.example("headrace store repair /tmp/repaired --data /var/lib/headrace");
  options.positional("dir");
  std::filesystem::path data;
  if (const auto code = parse_with_data(options, arguments, data)) return *code;
  const auto target = runtime::data_directory(options.text("dir"));
  if (target.empty()) return options.wrong("DIR must not be empty");
  transport::raise_file_limit();
  const bool same_node = identity_is_whole(data);
  job::RepairResult jobs;
  const auto mend = [&](Store& copy, bool was_sound) {
    return job::mend_copy(copy, was_sound).map([&](const job::RepairResult& counts) {
      jobs = counts;
    });
  };
  std::optional<Survey> replica;
  auto done = repair(data, target, same_node, mend, [&](const auto& copy) {
    return repair_replica(data, copy).map([&](const auto& found) { replica = found; });
  });
  if (!done) return ended(options, done.error());
  runtime::forget_data_directory(data);
  if (!same_node) done->before.files.damage.emplace_back(kNoIdentity);
  if (options.json()) {
    const Json counts{{"unfinished", jobs.unfinished},
                      {"ended", jobs.ended},
                      {"without_payload", jobs.without_payload},
                      {"without_result", jobs.without_result},
                      {"lost", jobs.lost}};
    Json json{{"dir", target.string()},
              {"before", survey_json(done->before)},
              {"after", survey_json(done->after)},
              {"jobs", counts}};
    if (replica) json["replica"] = survey_json(*replica);
    std::cout << line(json) << '\n';
  } else {
    print_repair(*done, jobs);
    if (replica && !replica->sound())
      std::cout << "The replica is damaged, so its copy cannot vote.\n" << kAfterReplicaDamage;
    std::cout << target.string() << " is ready to take the place of " << data.string() << '\n';
  }
  return kDone;
}

}  // namespace headrace::cli
