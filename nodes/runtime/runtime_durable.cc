// Runtime: publishing durable events, and adding and removing durable registrations.
#include "core/call/event_row.h"
#include "headrace/limits/durable.h"
#include "nodes/control/transaction.h"
#include "nodes/runtime/runtime.h"

namespace headrace::runtime {
namespace {

// The best-effort counterpart of a durable registration. It claims the same events, but gets no
// second copy of the events in the durable streams. The inbox applies the evaluator.
Wanted plain_half(const Wanted& durable) {
  Wanted plain{durable.topic, durable.sink, std::string("$header.") + kDurableHeader + " IS NULL"};
  plain.aside = durable.aside;
  const auto both = plain.where + " AND (" + durable.where + ")";
  if (durable.phase && !durable.count && Selector::parse(both)) plain.where = both;
  return plain;
}

}  // namespace

Result<void> Runtime::publish_async(const DurableEvent& event,
                                    std::function<void(Result<Stored>)> done) {
  const EventId id = id_of(event);
  return control::to_call(event, id).and_then([&](call::Transact call) {
    return ask_async(std::move(call), [id, done = std::move(done)](const Result<Answer>& answer) {
      done(control::to_stored(answer, id));
    });
  });
}

Result<std::shared_ptr<RegistrationHandle>> Runtime::add_durable(
    const std::string& name, DurableRecord record, EventPlane::Callback callback,
    const std::shared_ptr<EventQueue>& buffer) {
  if (auto valid = to_registration(record.wanted); !valid) return fail(valid.error());
  const std::shared_ptr<DurableCallbacks::Entry> entry(new DurableCallbacks::Entry{
      name, std::move(callback), buffer != nullptr, buffer, weak_from_this()});
  if (auto added = durables_.add(entry); !added) return fail(added.error());
  const auto plain = plain_half(record.wanted);
  // Store the record first, so that a node which sees the advertisement also has the record.
  const auto id =
      ask(call::Declare{name, std::move(record)}, transfer_deadline()).and_then([&](const Answer&) {
        return plane_->add_registration(
            plain, [this, name](const Event& event) { hear_plain(name, event); });
      });
  if (!id) {
    durables_.remove(*entry);
    return fail(id.error());
  }
  entry->plain = *id;
  loop_->post([name](Loop& loop) { loop.events().follow_durable(name); });
  return std::make_shared<RegistrationHandle>(
      RegistrationHandle{weak_from_this(), *id, false, entry});
}

bool Runtime::remove_durable(DurableCallbacks::Entry& entry) {
  plane_->remove_registration(entry.plain);
  const bool first = durables_.remove(entry);
  loop_->post([name = entry.name](Loop& loop) { loop.events().follow_durable(name); });
  return first;
}

// Passes a best-effort event to the inbox. Runs on a worker, and blocks while the disk is behind.
void Runtime::hear_plain(const std::string& name, const Event& event) {
  if (event.durable || event.is_request()) return;
  const auto params = encode(event.params).value_or(Bytes{});
  const auto headers = encode_headers(event.headers).value_or(Bytes{});
  const auto flags =
      static_cast<std::uint8_t>(EventRow::kPlain | (event.local ? EventRow::kLocal : 0));
  auto row = EventRow{event.id, flags,       event.node, event.time, event.seq,
                      0,        event.topic, params,     headers,    event.payload}
                 .bytes();
  if (event.payload.size() > limits::kDurablePayloadBytes) row = {};  // The inbox counts the loss.
  const auto bytes = row.size();
  if (!for_plain_.take(bytes, kNever)) return;
  loop_->call({[this, bytes](const Result<Answer>&) { for_plain_.give_back(1, bytes); }},
              [name, row = std::move(row)](Peer& peer, const Now& now, CallNumber number) {
                peer.hear_plain(now, number, name, row);
              });
}

}  // namespace headrace::runtime
