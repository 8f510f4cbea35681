// The options of a queue, as lines of NAME=TEXT or as a record: what is taken can be read again, and used.
// The same options also serve as those of a task.
#include <sstream>

#include "core/base/check.h"
#include "core/queue/queue_spec.h"
#include "core/queue/task_table.h"
#include "core/value/value_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace;
  const Bytes input(reinterpret_cast<const char*>(data), size);
  const auto record = decode_params(input);
  auto options = record.value_or(ParamSet{});
  std::istringstream lines(input);
  for (std::string name, text; !record && std::getline(std::getline(lines, name, '='), text);)
    options.set(name, text);
  job::QueueSpec queue{"q"};
  static_cast<void>(read_options(queue, options));
  queue.places_at({{"gpu", "2"}}, 64);
  if (const auto changed = job::change_options("q", {}, options)) {
    job::QueueSpec again{"q"};
    HEADRACE_CHECK(read_options(again, *changed));
  }
  job::TaskTable tasks;
  static_cast<void>(tasks.read(options));
  static_cast<void>(tasks.read({{"topic", "t"}, {"options", options}}));
  HEADRACE_CHECK(job::retry_delay(tasks.backoff_of("t", queue), 1000, 0.5) >= Millis{});
  if (const job::TaskOptions* task = tasks.find("t", {})) {
    HEADRACE_CHECK(task->priority.value_or(0) <= 9);
    HEADRACE_CHECK(task->time_limit >= Millis{} && task->soft_time_limit >= Millis{});
  }
  return 0;
}
