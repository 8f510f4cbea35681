// What the commands of `headrace bench` share: their common options, and their last steps.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "tools/bench/command/bench_report.h"
#include "tools/cli/options.h"

namespace headrace::bench {

// Numbers are read as signed, so that a negative number is refused and not taken for a huge one.
using Number = std::int64_t;

inline void add_number(cli::Options& options, const char* name, Number value, const char* help) {
  options.add()(name, cli::po::value<Number>()->default_value(value)->value_name("N"), help);
}

inline void add_seconds(cli::Options& options, const char* name, const char* value,
                        const char* help) {
  options.add()(name, cli::text_value("DURATION")->default_value(value), help);
}

inline void add_directory(cli::Options& options) {
  options.add()("dir", cli::text_value("DIR")->default_value("/var/tmp"),
                "A folder on the disk to measure. Temporary files there are removed.");
}

inline void add_pin(cli::Options& options) {
  options.add()("pin", "Pin each process to its own CPU, if there are at least two.");
}

inline void add_secure(cli::Options& options,
                       const char* help = "Use secure links, with temporary credentials.") {
  options.add()("secure", help);
}

inline void add_tcp(cli::Options& options) {
  options.add()("tcp", "Use only TCP between the nodes, as between two machines.");
}

// Reads numbers from the command line, and remembers the first one that does not fit.
class Reader final {
 public:
  explicit Reader(const cli::Options& options) : options_(options) {}

  template <typename T>
  void number(const std::string& name, T& to) {
    const auto value = options_.get<Number>(name);
    if (std::in_range<T>(value)) {
      to = static_cast<T>(value);
    } else if (wrong_.empty()) {
      wrong_ = name + ' ' + std::to_string(value) + ": out of range";
    }
  }

  void seconds(const std::string& name, Millis& to) {
    auto value = options_.duration(name);
    if (value) {
      to = *value;
    } else if (wrong_.empty()) {
      wrong_ = value.error().message;
    }
  }

  const std::string& wrong() const { return wrong_; }

 private:
  const cli::Options& options_;
  std::string wrong_;
};

// Measures and prints the report, unless an option is wrong. Returns the exit code.
template <typename Given, typename Measure>
int finish(const cli::Options& options, const Reader& reader, const Result<Given>& given,
           const Measure& measure, std::string_view how_to_read = {}) {
  if (!reader.wrong().empty()) return options.wrong(reader.wrong());
  if (!given) return options.wrong(given.error().message);
  // The progress bar ends with this statement, before anything is printed.
  auto result = measure(*given, progress_for(options));
  if (!result) return cli::failure(result.error());
  print_report(options, to_json(*given, *result), how_to_read);
  return cli::kDone;
}

}  // namespace headrace::bench
