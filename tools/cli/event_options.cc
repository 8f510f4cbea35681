#include "tools/cli/event_options.h"

#include "headrace/limits/messages.h"
#include "headrace/topic.h"
#include "tools/cli/inputs.h"

namespace headrace::cli {

void declare_event(Options& options) {
  options.add()("param,p", po::value<std::vector<std::string>>()->value_name("KEY=TEXT"),
                "a parameter, as text; KEY:=JSON for any other type; may be repeated")(
      "header,H", po::value<std::vector<std::string>>()->value_name("KEY=TEXT"),
      "a header, beside the parameters; may be repeated")(
      "payload", po::value<std::string>()->value_name("FILE"), "the payload; - is standard input");
}

Result<EventArguments> read_event(const Options& options) {
  if (auto good = Topic::check(options.text("topic")); !good) return fail(good.error());
  auto params = parse_params(options.all("param"));
  if (!params) return fail(params.error());
  auto headers = parse_headers(options.all("header"));
  if (!headers) return fail(headers.error());
  return EventArguments{std::move(*params), std::move(*headers)};
}

Result<Bytes> event_payload(const Options& options) {
  if (!options.has("payload")) return Bytes();
  return read_payload(options.text("payload"), limits::kEventPayloadBytes);
}

}  // namespace headrace::cli
