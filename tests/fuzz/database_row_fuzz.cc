// Any bytes as the columns of an outbox row, one to a line, and as the URL of a database. The
// payload has all remaining lines. A row is refused with a reason that can be stored, or its
// parameters come through the codec unchanged. The owner can read every workflow that is accepted.
#include "core/base/check.h"
#include "core/base/utf8.h"
#include "core/call/workflow/item.h"
#include "core/value/value_codec.h"
#include "nodes/database/item.h"
#include "nodes/database/url.h"

using namespace headrace;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  static_cast<void>(database::parse_url(std::string(rest)));
  const auto column = [&rest] {
    std::string line(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    return line;
  };
  const auto item =
      database::to_item({column(), column(), column(), column(), column(), Bytes(rest)});
  if (!item) {
    const auto why = printable(item.error().message);
    HEADRACE_CHECK(!why.empty() && is_utf8(why) && why.find('\0') == std::string::npos);
    return 0;
  }
  if (const auto* workflow = std::get_if<Workflow>(&*item)) {
    Bytes encoded;
    std::vector<NewJob> jobs;
    const auto count = append_workflow(encoded, *workflow, WorkflowOrigin::kAdded);
    HEADRACE_CHECK(count && read_workflow(encoded, jobs) && jobs.size() == *count);
    return 0;
  }
  const auto* job = std::get_if<JobSpec>(&*item);
  const auto bytes = encode(job != nullptr ? job->params : std::get<DurableEvent>(*item).params);
  HEADRACE_CHECK(bytes && encode(decode_params(*bytes).value()) == bytes.value());
  return 0;
}
