#include "nodes/daemon/relays.h"

#include <algorithm>

#include "core/base/words.h"
#include "transport/system/thread.h"

namespace headrace::daemon {

Result<void> Relays::add(KeyValues settings) {
  database::RelayOptions options;
  const auto url = settings.required("database");
  auto source = database::to_source(url);
  if (!source) settings.refuse(source.error().message);
  if (const auto file = settings.take("password-file"); file && source) {
    source = database::to_source(url, file);
    if (!source) settings.refuse(source.error().message);
  }
  const auto table = database::TableName::parse(settings.text("table", database::kDefaultTable));
  if (!table) settings.refuse(table.error().message);
  options.batch = settings.number("batch", options.batch, 1, database::kMostBatch);
  options.lease =
      settings.seconds("lease", options.lease, database::kLeastLease, database::kMostLease);
  options.keep_sent = settings.seconds("keep-sent", options.keep_sent, Millis{0}, kLongestDuration);
  const auto unwanted = database::parse_no_destination(settings.text("no-destination", "keep"));
  if (!unwanted) settings.refuse(unwanted.error().message);
  const auto order = database::parse_order(settings.text("order", "table"));
  if (!order) settings.refuse(order.error().message);
  return settings.done().map([&] {
    options.order = *order;
    options.no_destination = *unwanted;
    options.table = *table;
    wanted_.emplace_back(std::move(*source), std::move(options));
  });
}

Result<void> Relays::start(Node& node, const Log& note) {
  for (auto& one : wanted_) {
    const auto name = "relay of " + one.second.table.text() + " in " + one.first.shown + ": ";
    one.second.note = [note, name](LogCode code, const std::string& text) {
      note(code, name + text);
    };
    const auto ended = std::make_shared<std::promise<void>>();
    auto end = ended->get_future();
    auto thread =
        transport::start_thread("hr-relay", [&node, one, ended, stop = stop_.get_token()] {
          database::run_relay(node, one.first.connect, one.second, stop);
          ended->set_value();
        });
    if (!thread) return fail(thread.error());
    thread->detach();
    ends_.push_back(std::move(end));
  }
  return {};
}

bool Relays::stop(Millis patience) {
  stop_.request_stop();
  const auto deadline = std::chrono::steady_clock::now() + patience;
  return std::ranges::all_of(ends_, [&](const auto& end) {
    return end.wait_until(deadline) == std::future_status::ready;
  });
}

}  // namespace headrace::daemon
