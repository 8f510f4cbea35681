// NodeFile: the TOML file of a daemon, as text with the place of each line.
//
//   name = "hall"               the options of `headrace node` by their names; true for those
//   join = ["tcp://..."]        without a value, an array for those that may be repeated
//   [[register]]                a registration: topic, action, and the settings of both
//   [[consume]]                 a consumer of jobs, likewise
//   [[relay]]                   a relay for a database: its settings alone
//   [[schedule]]                a schedule: schedule_keys.h
//   [queue.NAME]                the options of a queue
//
// Keys are passed on in lower case, with `-` between their words.
// What the keys mean is for others to say: they refuse what they don't know, with its line.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "headrace/schedule.h"
#include "nodes/daemon/daemon.h"

namespace headrace::daemon {

struct FileOption {
  std::string name;
  std::vector<std::string> values;  // "true" or "false" for a boolean
  bool flag = false;                // it is a boolean
  std::string where;                // "FILE:12: "
};

struct NodeFile {
  std::vector<FileOption> options;  // in the order of the file
  std::vector<Declared> registrations, consumers, relays;
  std::map<std::string, ParamSet> queues;  // valid
  std::map<std::string, ScheduleSpec> schedules;  // likewise
};

// kInvalid for what is no TOML, of another form or past node_file_limits.h, with the line.
Result<NodeFile> read_node_file(const std::filesystem::path& path);
Result<NodeFile> parse_node_file(std::string_view text, const std::string& name);

struct FileTable {
  struct Key {
    std::string name{};  // As it is written.
    Value value{};
    std::string where{};
  };
  std::vector<Key> keys{};
  std::string where{};
};

// Reads another TOML file, which has only tables [[name]], with the same limits and errors.
Result<std::vector<FileTable>> read_file_tables(const std::filesystem::path& path,
                                                const std::string& name);

}  // namespace headrace::daemon
