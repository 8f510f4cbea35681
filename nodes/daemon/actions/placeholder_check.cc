#include "nodes/daemon/actions/placeholder_check.h"

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/daemon/actions/value_template.h"

namespace headrace::daemon {

void PlaceholderCheck::look_at(std::string_view setting, std::string_view text,
                               const ClientEvent& event) const {
  for (const auto name : placeholders_in(text)) {
    if (has_value(event, name)) continue;
    const auto meant = closest_word(name, placeholders_of(event));
    if (meant.empty()) continue;
    return log_(LogCode::warning("daemon.placeholder_unfilled"),
                "has {" + printable(name) + "} in its " + std::string(setting) +
                    ", but an event at " + event.topic + " has no such value; did you mean {" +
                    printable(meant) + "}?");
  }
}

void PlaceholderCheck::look_at_literal_url(std::string_view url, const ClientEvent& event) const {
  for (const auto name : placeholders_in(url)) {
    if (!has_value(event, name)) continue;
    return log_(LogCode::warning("daemon.placeholder_unfilled"),
                "sends {" + printable(name) +
                    "} in its url as written; to fill in the event's value, set url-template=true");
  }
}

}  // namespace headrace::daemon
