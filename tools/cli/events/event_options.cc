#include "tools/cli/events/event_options.h"

#include <algorithm>
#include <cctype>

#include "headrace/limits/messages.h"
#include "headrace/topic.h"
#include "nodes/daemon/trace_context.h"
#include "tools/cli/inputs.h"

namespace headrace::cli {
namespace {

// Whether a word after the topic is KEY=TEXT or KEY:=JSON. Any other word is the payload.
bool is_parameter_word(const std::string& word) {
  auto key = word.substr(0, word.find('='));
  if (key.size() == word.size()) return false;
  if (key.ends_with(':')) key.pop_back();
  return !key.empty() && std::ranges::all_of(key, [](unsigned char c) {
    return std::isalnum(c) != 0 || c >= 0x80 || c == '_' || c == '-' || c == '.' || c == '$';
  });
}

Arguments event_words(const Options& options, bool parameters) {
  auto words = options.all("word");
  std::erase_if(words, [&](const auto& word) { return is_parameter_word(word) != parameters; });
  return words;
}

}  // namespace

void declare_event(Options& options) {
  options.positional("topic");
  options.rest("word");
  declare_params(options, "Contents");
  auto add = options.group("Contents");
  add("header,H", texts_value("KEY=TEXT"), "A header, such as a trace ID. May be repeated.");
  add("payload", text_value("FILE"), "Read the payload from FILE. - is standard input.");
}

Result<EventArguments> read_event(const Options& options) {
  if (auto good = Topic::check(options.text("topic")); !good) return fail(good.error());
  if (event_words(options, false).size() + (options.has("payload") ? 1 : 0) > 1) {
    return fail(Code::kInvalid,
                "an event has one payload; give either --payload FILE or one word, and put a text "
                "with spaces in quotes");
  }
  auto params = parse_params(param_arguments(options, event_words(options, true)));
  if (!params) return fail(params.error());
  auto headers = parse_headers(options.all("header"));
  if (!headers) return fail(headers.error());
  daemon::continue_trace(daemon::inherited_trace_context(), *headers);
  return EventArguments{std::move(*params), std::move(*headers)};
}

Result<Bytes> event_payload(const Options& options) {
  if (const auto words = event_words(options, false); !words.empty()) {
    return words.front() == "-" ? read_payload("-", limits::kEventPayloadBytes)
                                : Result<Bytes>(words.front());
  }
  if (!options.has("payload")) return Bytes();
  return read_payload(options.text("payload"), limits::kEventPayloadBytes);
}

}  // namespace headrace::cli
