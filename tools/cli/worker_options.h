// The options of commands whose node runs jobs: `node` and `job run`.
#pragma once

#include "headrace/node.h"
#include "tools/cli/options.h"

namespace headrace::cli {

inline void declare_worker(Options& options) {
  auto add = options.add();
  add("tag", texts_value("KEY=TEXT"), "A label by which queues select nodes. May be repeated.");
  add("drain", text_value("DURATION")->default_value("5", "5s"),
      "After SIGTERM, let running jobs continue for this long, and then requeue them. With "
      "\"unlimited\", all running jobs finish.");
}

// Sets the node's tags, and returns the drain time. kInvalid.
inline Result<Millis> read_worker(const Options& options, NodeOptions& node) {
  for (const auto& tag : options.all("tag")) {
    const auto sign = tag.find('=');
    node.tags[tag.substr(0, sign)] = sign == std::string::npos ? "true" : tag.substr(sign + 1);
  }
  return options.duration("drain");
}

}  // namespace headrace::cli
