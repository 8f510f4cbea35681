#include "nodes/daemon/actions/placeholder_check.h"

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/daemon/actions/value_template.h"

namespace headrace::daemon {

PlaceholderCheck PlaceholderCheck::take(KeyValues& settings) {
  PlaceholderCheck check;
  check.allows_unfilled_ = settings.flag("allow-unfilled", false);
  return check;
}

Result<void> PlaceholderCheck::check(std::string_view setting, std::string_view text,
                                     const ClientEvent& event) const {
  if (allows_unfilled_) return {};
  for (const auto name : placeholders_in(text)) {
    if (has_value(event, name)) continue;
    const auto meant = closest_word(name, placeholders_of(event));
    return fail(Code::kInvalid,
                "nothing was sent, because the " + std::string(setting) + " has {" +
                    printable(name) + "}, but the event at " + event.topic +
                    " has no such value; " +
                    (meant.empty() ? "correct the name" : "write {" + printable(meant) + "}") +
                    ", or set allow-unfilled=true to send it without the value");
  }
  return {};
}

}  // namespace headrace::daemon
