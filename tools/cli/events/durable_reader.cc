#include "tools/cli/events/durable_reader.h"

#include <random>
#include <utility>

#include "core/base/timers/calls.h"
#include "core/call/event_row.h"
#include "core/value/value_codec.h"
#include "nodes/client/connection.h"

namespace headrace::cli {
namespace {

constexpr Millis kDurableReadWithin{10'000};  // The first read also waits for the registration.

}  // namespace

DurableReader::DurableReader(const Client& client, std::string topic, const OnOptions& options,
                             bool claims)
    : client_(client) {
  std::random_device device;
  std::uniform_int_distribution<std::uint64_t> half;
  call_.reader = wire::RequestId::from_halves(half(device), half(device));
  const auto flag = [](bool value) { return value ? "true" : "false"; };
  call_.text = {std::move(topic),
                "",
                {{"durable", options.durable},
                 {"where", options.where},
                 {"phase", flag(options.phase)},
                 {"every", std::to_string(options.every.count()) + "ms"},
                 {"sink", flag(options.sink)},
                 {"take", flag(claims)}}};
}

Result<Bytes> DurableReader::ask_daemon() {
  auto answer = ask(*client::connection_of(client_), call_,
                    kDurableReadWithin + (call_.number == 0 ? timers::kCallTimeout : Millis{0}));
  if (!answer) return answer;
  ++call_.number;
  call_.handled.reset();
  return answer;
}

Result<std::optional<ClientEvent>> DurableReader::next() {
  const auto bytes = ask_daemon();
  if (!bytes) return fail(bytes.error());
  if (bytes->empty()) return std::nullopt;
  const auto row = EventRow::read(*bytes);
  if (!row) return fail(Code::kProtocol, "the daemon's answer cannot be read");
  call_.handled = row->id;
  return ClientEvent{std::string(row->topic),
                     decode_params(row->params).value_or(ParamSet{}),
                     Bytes(row->payload),
                     row->node,
                     row->id,
                     row->time,
                     row->seq,
                     decode_headers(row->headers)};
}

Result<void> DurableReader::leave() {
  call_.leaves = true;
  return ask_daemon().map([](const Bytes&) {});
}

}  // namespace headrace::cli
