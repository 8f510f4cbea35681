#include "headrace/database.h"
#include "nodes/database/drivers.h"
#include "nodes/database/relay.h"
#include "nodes/events/event_access.h"
#include "nodes/runtime/runtime.h"
#include "transport/system/thread.h"

namespace headrace {

Result<DatabaseRelay> DatabaseRelay::start(Node& node, const std::string& url,
                                           const DatabaseRelayOptions& options) {
  using namespace database;
  const auto source = to_source(url, options.password_file);
  if (!source) return fail(source.error());
  const auto table = TableName::parse(options.table);
  if (!table) return fail(table.error());
  if (const auto good = check_name(source->dialect, *table); !good) return fail(good.error());
  if (options.batch < 1 || options.batch > kMostBatch)
    return fail(Code::kInvalid, "batch: give 1 to 10000 rows");
  if (options.lease < kLeastLease || options.lease > kMostLease)
    return fail(Code::kInvalid, "lease: give 0.2 to 3600 seconds");
  if (options.keep_sent < Millis{0}) return fail(Code::kInvalid, "keep_sent: give 0 or more");
  if (const auto ready = node.wait_ready(Millis{0}); !ready && ready.error().code == Code::kClosed)
    return fail(ready.error());

  const auto name = "relay of " + options.table + " in " + source->shown + ": ";
  RelayOptions checked{
      *table,       options.batch, options.lease, options.keep_sent, options.no_destination,
      options.order};
  const auto log = runtime::EventAccess::runtime_of(node).log();
  checked.note = [name, log](LogCode code, const std::string& text) { log(code, name + text); };
  std::stop_source stop;
  auto thread = transport::start_thread(
      "hr-relay", [shared = runtime::EventAccess::share(node), connect = source->connect, checked,
                   stop] { run_relay(*shared, connect, checked, stop.get_token()); });
  if (!thread) return fail(thread.error());
  auto join = [stop, running = std::move(*thread)](void*) mutable {
    stop.request_stop();
    running.join();
  };
  return DatabaseRelay(std::shared_ptr<void>(nullptr, std::move(join)));
}

}  // namespace headrace
