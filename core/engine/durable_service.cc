#include "core/engine/durable_service.h"

#include <algorithm>

#include "core/base/random_id.h"
#include "core/base/utf8.h"
#include "core/call/workflow/item.h"
#include "core/context/advertised_durables.h"
#include "core/store/meta.h"
#include "core/topic/system_topics.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

constexpr Millis kWaitForSilentStore{10'000};  // Membership usually declares it dead sooner.

std::string durable_record(const NodeId& node, const std::string& name) {
  return durable_records_of(node) + name;
}

Bytes counted(std::uint64_t count) {
  Bytes body;
  wire::Writer(body).u64(count);
  return body;
}

}  // namespace

Result<void> DurableService::open(const Snapshot& store) {
  const PeerConfig& config = node_.config;
  const auto stored = [this](const EventRow& event, std::optional<unsigned> depth) {
    if (event.topic != kJobAlarmTopic) node_.events.on_stored(event, depth);
  };
  const auto has_listener = [this](const EventRow& event) {
    return node_.events.has_listener(event);
  };
  parts_.relay = std::make_unique<outbox::Relay>(
      turn_.mono, outbox::Relay::Config{config.id, config.name, config.seed ^ config.incarnation,
                                        parts_.owner->time(turn_), config.disk_bytes,
                                        config.reopened, stored, has_listener});
  if (auto opened = parts_.relay->open(turn_, store); !opened) return opened;
  parts_.writer =
      std::make_unique<AtomicWriter>(turn_, *parts_.owner, *parts_.relay, config.credential);
  parts_.records.subscribe_each(outbox::kDurableRecords,
                                [this](const std::string& name) { follow_durable(name); });
  // The store may have retired.
  parts_.records.subscribe_each(kStoreNames, [this](const std::string& name) {
    follow_durables(std::string(outbox::kDurableRecords) + name.substr(kStoreNames.size()));
  });
  follow_durables(outbox::kDurableRecords);
  follow_conditions();
  return {};
}

// --- Updates for the Relay.

void DurableService::follow_durables(std::string_view prefix) {
  parts_.records.for_each(
      prefix, [this](const std::string& name, const StoredSetting&) { follow_durable(name); });
}

void DurableService::follow_durable(const std::string& name) {
  const auto rest = name.substr(outbox::kDurableRecords.size());
  const auto dot = rest.find('.');
  const auto node = NodeId::parse(rest.substr(0, dot));
  if (!node || dot == std::string::npos) return;
  if (*node == node_.config.id)  // The advert names the record once other stores can get it.
    turn_.when(settings_.stored(turn_), [this](Turn&) { node_.renew_advert(); });
  const bool retired = settings_.is_retired(*node);
  std::optional<DurableRecord> record;
  if (const StoredSetting* found = settings_.find(name); found != nullptr && !retired) {
    if (!call::from_body(*found->value, record.emplace()))
      return turn_.note(LogCode::warning("durable.setting_invalid"),
                        "ignoring the cluster setting " + shown(name) +
                            ": it is not a valid durable registration");
  }
  parts_.relay->set_registration(turn_, *node, rest.substr(dot + 1), std::move(record));
}

void DurableService::follow_conditions() {
  const outbox::Relay::Conditions conditions{
      .view = settings_.up_to_date(),
      .room = parts_.room,
      .held = parts_.generation.is_held() || settings_.has_retired_itself(node_.config.id),
      .lacks_record = settings_.up_to_date() && !settings_.is_complete()};
  if (conditions != parts_.relay->conditions()) {
    parts_.relay->set_conditions(conditions);
    if (parts_.job_transfer) parts_.job_transfer->reconsider();
  }
}

void DurableService::end_turn() {
  for (const auto& name : parts_.relay->take_spent()) {
    static_cast<void>(settings_.change(durable_record(node_.config.id, name), {},
                                       random_id<wire::ChangeId>(node_.random)));
    parts_.records.deliver();
  }
  follow_conditions();
  answer_declarations();
  // The first call waits until the registrations are known, unless its deadline has passed.
  WaitingCalls& waiting = parts_.waiting;
  const bool is_overdue = settings_.freshness().overdue();
  const bool has_changed = std::exchange(was_overdue_, is_overdue) != is_overdue;
  if (!waiting.any(Awaits::kRoutes)) return;
  if (!parts_.relay->conditions().routes() && !has_changed &&
      waiting.oldest_is_open(Awaits::kRoutes))
    return;
  waiting.release(Awaits::kRoutes, [this](Ticket ticket, call::Any& call) {
    serve(ticket, std::get<call::Transact>(call));
  });
}

// --- Calls.

void DurableService::serve(Ticket ticket, call::Transact& call) {
  constexpr std::size_t kSmallJobBytes = 64;
  if (!call.announced.empty()) {
    NewDurables::expect(settings_, turn_.mono, std::exchange(call.announced, {}));
    parts_.records.deliver();  // An announced record may have arrived earlier in this turn.
    follow_conditions();
  }
  job::Origin from = origin_of(pending_calls_.at(ticket).caller, call.label);
  const bool may_wait = parts_.waiting.any(Awaits::kRoutes) || !parts_.relay->conditions().routes();
  if (may_wait || call.items.size() < node_.config.jobs.slice_jobs * 2 * kSmallJobBytes ||
      !is_workflow_item(call.items))
    return commit(ticket, call, read_items(call.items, limits::kTransactionItems), from);
  // Decoding a large workflow would hold up the loop, so the thread of searches does that.
  from.place = ticket;
  parts_.owner->admission().reserve_place(from);
  parts_.for_adds.take(call.items.size());
  const auto held = std::make_shared<call::Transact>(std::move(call));
  const auto decode = [this, ticket, from, held](const Snapshot&) -> Continuation {
    const auto items =
        std::make_shared<Result<Items>>(read_items(held->items, limits::kTransactionItems));
    return [this, ticket, from, held, items](Turn& later) {
      parts_.for_adds.hand_on(held->items.size());
      if (pending_calls_.find(ticket) != nullptr) commit(ticket, *held, std::move(*items), from);
      parts_.owner->admission().release_place(later, from);
    };
  };
  turn_.search(decode, Turn::Sees::kWhatIsThere);
}

void DurableService::commit(Ticket ticket, call::Transact& call, Result<Items> items,
                            const job::Origin& from) {
  if (!items) return router_.close_call(ticket, fail(items.error()));
  // An event that requires destinations waits until they are known. Later events wait behind it.
  // So does an event that may be refused for lack of a match, but only during an ordinary start.
  // After that, it is stored unrouted, and kept in any case.
  items->keeps_unmatched = call.keeps_unmatched;
  const auto requires_some = [&](BytesView row) {
    const auto event = *EventRow::read(row);
    return event.require > 0 || (!call.keeps_unmatched && !settings_.freshness().overdue() &&
                                 parts_.relay->lacks_match(event));
  };
  // A call with a reserved place has come before all calls that wait here.
  if (from.place == 0 &&
      (parts_.waiting.any(Awaits::kRoutes) ||
       (!parts_.relay->conditions().routes() && std::ranges::any_of(items->events, requires_some))))
    return parts_.waiting.add(Awaits::kRoutes, ticket, std::move(call));
  const Caller& caller = pending_calls_.at(ticket).caller;
  const auto bytes = caller.kind == Caller::Kind::kProgram ? 0 : call.items.size();
  parts_.for_adds.take(bytes);
  pending_calls_.set_deadline(ticket, kNever);  // The store always reports the outcome.
  pending_calls_.at(ticket).is_being_stored = true;
  parts_.writer->commit(std::move(*items), call.level, call.repeat, from,
                        holder_of(caller.identity),
                        [this, ticket, bytes](Result<Committed> committed, Level level) {
                          parts_.for_adds.hand_on(bytes);
                          const After after = committed ? turn_.after(level) : After{};
                          router_.close_call(ticket, std::move(committed), after);
                        });
}

void DurableService::serve(Ticket ticket, call::Declare& call) {
  if (auto good = outbox::Registered::make(node_.config.id, call.name, call.record); !good)
    return router_.close_call(ticket, fail(good.error()));
  parts_.waiting.add(Awaits::kRecords, ticket, std::move(call));
}

void DurableService::make_change(Ticket ticket, const call::Declare& call) {
  const auto* before = parts_.relay->registrations().find(node_.config.id, call.name);
  if (before == nullptr && parts_.relay->registrations().size() >= limits::kDurableRegistrations) {
    return router_.close_call(
        ticket, fail(Code::kFull, "there are " + std::to_string(limits::kDurableRegistrations) +
                                      " durable registrations already: remove some"));
  }
  const DurableRecord record{
      call.record.wanted, call.record.options, node_.config.name,
      std::max<std::uint64_t>(parts_.relay->inbox(call.name).head().generation, 1)};
  if (before != nullptr && call::to_body(before->record) == call::to_body(record))
    return router_.close_call(ticket, Nothing{}, settings_.stored(turn_));
  // A node that has just started may not have discovered the other stores yet.
  if (!settings_.up_to_date() && !settings_.freshness().cut_off())
    return parts_.waiting.add(Awaits::kRecords, ticket, call);
  const auto refused = settings_.has_company() ? "" : node_.refused.store_as_cause(turn_.mono);
  if (!refused.empty()) {
    return router_.close_call(
        ticket, fail(Code::kUnreachable, "no other store would learn of the durable registration " +
                                             shown(call.name) + ", because " + refused));
  }
  const auto made =
      settings_.change(durable_record(node_.config.id, call.name), call::to_body(record),
                       random_id<wire::ChangeId>(node_.random));
  if (!made) return router_.close_call(ticket, fail(made.error()));
  if (before == nullptr || before->record.wanted.count != record.wanted.count)
    parts_.relay->inbox(call.name).count_anew(turn_);
  pending_calls_.set_deadline(ticket, kNever);
  declarations_.push_back({ticket, made->counter, turn_.mono + kWaitForSilentStore});
}

void DurableService::answer_declarations() {
  for (; !declarations_.empty(); declarations_.pop_front()) {
    const Declaration& first = declarations_.front();
    if (turn_.mono < first.give_up_at && !settings_.share_with_all(turn_.mono, first.counter))
      return;
    if (pending_calls_.find(first.ticket) != nullptr)
      router_.close_call(first.ticket, Nothing{}, settings_.stored(turn_));
  }
}

void DurableService::serve(Ticket ticket, call::ViewOutbox& call) {
  parts_.relay->look(turn_, call, [this, ticket](Result<Bytes> body) {
    router_.close_call(ticket, std::move(body));
  });
}

void DurableService::serve(Ticket ticket, call::ChangeOutbox& call) {
  if (call.how == call::ChangeOutbox::How::kRemove)
    return parts_.waiting.add(Awaits::kRecords, ticket, std::move(call));
  pending_calls_.set_deadline(ticket, kNever);
  const auto answer_after_sync = [this, ticket](Turn& turn, Result<Bytes> body) {
    meta::touch(turn.batch(Level::kDisk));
    router_.close_call(ticket, std::move(body), turn.after(Level::kDisk));
  };
  if (call.how == call::ChangeOutbox::How::kReplay) {
    return parts_.relay->replay(turn_, call, [=](Turn& turn, Result<call::ReplayReport> report) {
      answer_after_sync(turn, report.map([](auto& one) { return call::to_bytes(one); }));
    });
  }
  const auto answer = [=](Turn& turn, const Result<std::uint64_t>& count) {
    answer_after_sync(turn, count.map(counted));
  };
  // A second sweep would take further rows. The refusal also waits for the sync, so it cannot
  // overtake the answer to the first call.
  if (call.repeat && call.most > 0) {
    return answer(turn_, fail(Code::kOutcomeUnknown,
                              "the dead letters may or may not have been changed, because a "
                              "message was lost; list them again before you repeat the change"));
  }
  parts_.relay->change(turn_, call, answer);
}

void DurableService::make_change(Ticket ticket, const call::ChangeOutbox& call) {
  std::map<std::string, std::string> found;  // The display names of the records.
  for (const auto& one : parts_.relay->info(turn_.mono, call.destination).destinations) {
    if (!one.topic.empty() && !call.destination.empty())
      found[durable_record(one.node, one.name)] =
          one.name + "@" + one.node_name + " (@" + one.node.hex() + ")";
  }
  if (found.empty() && call.repeat)
    return router_.close_call(ticket, counted(0), settings_.stored(turn_));
  if (found.empty())
    return router_.close_call(ticket, fail(Code::kNotFound, "there is no durable registration " +
                                                                shown(call.destination)));
  if (found.size() > 1) {
    auto why = shown(call.destination) + " is registered at several nodes; name one:";
    for (const auto& [record, label] : found) why.append(" ").append(label);
    return router_.close_call(ticket, fail(Code::kInvalid, fit_text(why, limits::kErrorBytes)));
  }
  const auto made =
      settings_.change(found.begin()->first, {}, random_id<wire::ChangeId>(node_.random));
  router_.close_call(ticket, made.map([](const auto&) { return counted(1); }),
                     settings_.stored(turn_));
}

}  // namespace headrace
