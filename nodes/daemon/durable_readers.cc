#include "nodes/daemon/durable_readers.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/call/event_row.h"
#include "core/value/value_codec.h"
#include "headrace/limits/daemon.h"
#include "nodes/daemon/registration_options.h"
#include "nodes/events/reading.h"

namespace headrace::daemon {
namespace {

constexpr std::chrono::seconds kSilentReader{10};
// After an acknowledgement, the inbox needs a moment to pass on the next event.
constexpr Millis kNextEventWithin{20};

Bytes row_of_event(const ReceivedEvent& event) {
  const auto params = encode(event.params).value_or(Bytes{});
  const auto headers = encode_headers(event.headers).value_or(Bytes{});
  return EventRow{event.id, 0,           event.node, event.time, event.seq,
                  0,        event.topic, params,     headers,    event.payload}
      .bytes();
}

Result<std::shared_ptr<DurableFeed>> feed_for_reader(Node& node, const call::ReadDurable& call) {
  std::vector<KeyValue> given;
  given.reserve(call.text.settings.size());
  for (const auto& [key, value] : call.text.settings) given.push_back({key, value});
  KeyValues settings(std::move(given));
  const auto options = take_on_options(settings);
  const bool claims = settings.flag("take", false);
  if (const auto good = settings.done(); !good) return fail(good.error());
  return DurableFeed::open(node, call.text.topic, options, claims);
}

}  // namespace

Result<DurableReaders::Reader*> DurableReaders::reader_for(Node& node,
                                                           const call::ReadDurable& call) {
  const auto name = durable_name(call.text);
  if (name.empty()) return fail(Code::kInvalid, "a durable registration needs a name");
  if (const auto at = readers_.find(name); at != readers_.end()) {
    if (at->second.id == call.reader) return &at->second;
    if (call.number != 0) {
      return fail(Code::kInUse, "another client now reads the durable registration " + shown(name));
    }
    readers_.erase(at);
  }
  if (readers_.size() >= limits::kDurableReaders) {
    return fail(Code::kFull, "the daemon has reached its limit of " +
                                 std::to_string(limits::kDurableReaders) + " durable readers");
  }
  auto feed = feed_for_reader(node, call);
  if (!feed) return fail(feed.error());
  return &(readers_[name] = Reader{call.reader, std::move(*feed)});
}

Result<Bytes> DurableReaders::serve(Node& node, const call::ReadDurable& call) {
  const auto found = reader_for(node, call);
  if (!found) return fail(found.error());
  Reader& reader = **found;
  reader.heard = std::chrono::steady_clock::now();
  // A repeated call acknowledges nothing, because the next event may have the same ID.
  const bool is_new = call.number > reader.number;
  reader.number = std::max(reader.number, call.number);
  Millis patience{0};
  if (is_new && reader.event && reader.event->id == call.handled) {
    reader.event->handling->finish({});
    reader.event.reset();
    patience = kNextEventWithin;
  }
  if (call.leaves) {
    readers_.erase(durable_name(call.text));
    return Bytes();
  }
  if (!reader.event) reader.event = reader.feed->next(patience).value_or(std::nullopt);
  return reader.event ? row_of_event(*reader.event) : Bytes();
}

void DurableReaders::drop_silent() {
  const auto limit = std::chrono::steady_clock::now() - kSilentReader;
  std::erase_if(readers_, [limit](const auto& reader) { return reader.second.heard < limit; });
}

}  // namespace headrace::daemon
