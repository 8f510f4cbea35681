// Templates and mail addresses. The input is a template, a line break and a value. No value can
// break the JSON, add a line to a header, or change a URL's host.
#include <algorithm>
#include <cstdint>
#include <string>

#include "core/base/check.h"
#include "nodes/daemon/actions/mail_message.h"
#include "nodes/daemon/actions/value_template.h"
#include "nodes/daemon/event_json.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace headrace::daemon;
  const std::string input(reinterpret_cast<const char*>(data), size);
  const auto text = input.substr(0, input.find_first_of("\r\n"));
  const auto value = input.substr(std::min(text.size() + 1, input.size()));
  headrace::ClientEvent event{};
  event.params.set("v", value).set("n", 7);
  event.payload = value;

  const auto json = fill_in(text, event, Escaping::kJson);
  HEADRACE_CHECK(!json || !is_json_template(text) || Json::accept(*json));
  const auto header = fill_in(text, event, Escaping::kLine);
  HEADRACE_CHECK(!header || header->find_first_of("\r\n") == std::string::npos);
  const auto url = fill_in_url("http://{v}/" + text, event);
  HEADRACE_CHECK(!url || url->starts_with("http://{v}/"));

  for (const auto& mailbox : parse_mailboxes(input).value_or(std::vector<Mailbox>())) {
    const auto field = mailbox.for_header();
    for (auto at = field.find('\n'); at != std::string::npos; at = field.find('\n', at + 1)) {
      HEADRACE_CHECK(field.at(at + 1) == ' ');  // Only a folded line.
    }
  }
  return 0;
}
