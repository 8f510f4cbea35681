// The options of a queue, as lines of NAME=TEXT or as a record: what is taken can be read again, and used.
#include <sstream>

#include "core/base/check.h"
#include "core/queue/queue_spec.h"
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
  HEADRACE_CHECK(queue.pause(1000, 0.5) >= Millis{});
  queue.places_at({{"gpu", "2"}}, 64);
  if (const auto changed = job::change_options("q", {}, options)) {
    job::QueueSpec again{"q"};
    HEADRACE_CHECK(read_options(again, *changed));
  }
  return 0;
}
