// Durable events within a node: the calls about them, and what the Relay has to know of the rest.
#include "core/base/random_id.h"
#include "core/base/utf8.h"
#include "core/job/job_owner.h"
#include "core/outbox/relay.h"
#include "core/peer/advertised_durables.h"
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "core/settings/shared_settings.h"
#include "core/store/meta.h"
#include "core/value/value_codec.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

std::string durable_record(const NodeId& node, const std::string& name) {
  return durable_records_of(node) + name;
}

Bytes counted(std::uint64_t count) {
  Bytes body;
  wire::Writer(body).u64(count);
  return body;
}

}  // namespace

Result<void> Peer::open_relay(const Now& now, const Snapshot& store) {
  const auto stored = [this](const EventRow& event, std::optional<unsigned> depth) {
    events_.on_stored(event, depth);
  };
  relay_ = std::make_unique<outbox::Relay>(
      now.mono,
      outbox::Relay::Config{config_.id, config_.name, config_.seed ^ config_.incarnation,
                            owner_->time(now), config_.disk_bytes, config_.reopened, stored});
  if (auto opened = relay_->open(at(now), store); !opened) return opened;
  owner_->publish_by([this](Turn& turn, const std::vector<BytesView>& events) {
    return relay_->publish(turn, events, true).map([&](const auto&) { return relay_->seal(turn); });
  });
  follow_durables(outbox::kDurableRecords);
  follow_conditions();
  return {};
}

// --- What the Relay is told.

void Peer::follow_durables(std::string_view prefix) {
  const auto& all = settings_->table().all();
  for (auto one = all.lower_bound(prefix); one != all.end() && one->first.starts_with(prefix);
       ++one)
    follow_durable(one->first);
}

void Peer::follow_durable(const std::string& name) {
  if (name.starts_with(kStoreNames))  // retired, perhaps
    return follow_durables(std::string(outbox::kDurableRecords) + name.substr(kStoreNames.size()));
  if (!name.starts_with(outbox::kDurableRecords)) return;
  const auto rest = name.substr(outbox::kDurableRecords.size());
  const auto dot = rest.find('.');
  const auto node = NodeId::parse(rest.substr(0, dot));
  if (!node || dot == std::string::npos) return;
  if (*node == config_.id)  // the advert names the record once other stores can get it
    turn_.when(settings_->stored(turn_), [this](Turn&) { advert_due_ = true; });
  const bool retired = settings_->is_retired(*node);
  std::optional<DurableRecord> record;
  if (const StoredSetting* found = settings_->find(name); found != nullptr && !retired) {
    if (!call::from_body(*found->value, record.emplace()))
      return turn_.note("ignoring the cluster setting " + shown(name) +
                        ": it is not a valid durable registration");
  }
  relay_->set_registration(turn_, *node, rest.substr(dot + 1), std::move(record));
}

void Peer::follow_conditions() {
  const outbox::Relay::Conditions conditions{
      .view = settings_->up_to_date(),
      .room = room_,
      .held = generation_.is_held() || settings_->has_retired_itself(config_.id),
      .lacks_record = settings_->up_to_date() && !settings_->is_complete()};
  if (conditions != relay_->conditions()) {
    relay_->set_conditions(conditions);
    if (porter_) porter_->reconsider();
  }
}

// Once a turn, after the shared records.
void Peer::follow_relay(const Now& now) {
  for (const auto& name : relay_->take_spent()) {
    static_cast<void>(settings_->change(durable_record(config_.id, name), {},
                                        random_id<wire::ChangeId>(random_)));
    follow_records(now);
  }
  follow_conditions();
  // The first one waits for the view, unless its time is over.
  if (for_view_.empty() ||
      (!relay_->conditions().routes() && desk_.find(for_view_.front().first) != nullptr))
    return;
  for (auto& [ticket, call] : std::exchange(for_view_, {})) {
    if (desk_.find(ticket) != nullptr) serve(now, ticket, call);
  }
}

// --- This node's callbacks.

void Peer::attend(const std::string& name, bool there) { relay_->inbox(name).set_present(there); }

void Peer::on_rows_handled(const std::string& name, std::uint64_t count,
                           std::optional<std::string> error) {
  relay_->inbox(name).handled(count, std::move(error));
}

void Peer::hear_plain(const Now& now, CallNumber number, const std::string& name, BytesView row) {
  relay_->hear_plain(at(now), name, row);
  close_call(desk_.open({Caller::Kind::kProgram, number}, kNever), Nothing{},
             turn_.after(Level::kOs));
}

bool Peer::idle() const { return intake_.idle() && (!relay_ || relay_->callbacks_idle()); }

bool Peer::inboxes_empty(const Now& now) const {
  return !relay_ || (relayed(now) && relay_->inboxes_idle());
}

bool Peer::relayed(const Now&) const {
  if (!relay_) return true;
  const bool will_route = !settings_->freshness().overdue();
  return relay_->streams_idle() && porter_->idle() && (relay_->unrouted() == 0 || !will_route);
}

// --- Calls.

void Peer::serve(const Now& now, Ticket ticket, call::Transact& call) {
  auto items = read_items(call.items, limits::kTransactionItems);
  if (!items) return close_call(ticket, fail(items.error()));
  const Caller& caller = desk_.at(ticket).caller;
  const bool own = caller.kind == Caller::Kind::kProgram;
  const auto any = [&](const auto& holds) {
    return std::ranges::any_of(items->events,
                               [&](BytesView row) { return holds(*EventRow::read(row)); });
  };
  if (!(own && relay_) && any([](const EventRow& event) { return event.has(EventRow::kLocal); }))
    return close_call(
        ticket, fail(Code::kNoStore,
                     "a durable event that is `local` needs a data directory in this program"));
  if (!relay_) {
    call.announced = new_durables_.announce(now.mono);
    return forward(now, ticket, std::move(call));
  }
  if (!call.announced.empty()) {
    NewDurables::expect(*settings_, now.mono, std::exchange(call.announced, {}));
    follow_conditions();
  }
  if (!for_view_.empty() || (!relay_->conditions().routes() &&
                             any([](const EventRow& event) { return event.require > 0; })))
    return void(for_view_.emplace_back(ticket, std::move(call)));
  if (!own) {
    for_adds_.take(call.items.size());
    for_adds_.hand_on(call.items.size());
  }
  if (items->jobs.empty()) {
    auto stored = relay_->publish(at(now), items->events);
    if (!stored) return close_call(ticket, fail(stored.error()));
    for (Stored& one : *stored) one.level = call.level;
    return close_call(ticket, Committed{std::move(*stored)}, turn_.after(call.level));
  }
  // The jobs may have to be looked up first.
  struct Events {
    std::vector<Bytes> rows;
    std::vector<Stored> stored{};
  };
  const auto events =
      std::make_shared<Events>(Events{{items->events.begin(), items->events.end()}});
  const auto beside = [this, events](Turn& turn) {
    return relay_->publish(turn, {events->rows.begin(), events->rows.end()})
        .map([&](std::vector<Stored> stored) {
          events->stored = std::move(stored);
          return relay_->seal(turn);
        });
  };
  const auto admitted = [this, ticket, events](Result<Added> added) {
    if (!added) return close_call(ticket, fail(added.error()));
    close_call(ticket, Committed{std::move(events->stored), std::move(added->ids)},
               turn_.after(Level::kDisk));
  };
  for (NewJob& job : items->jobs) job.level = Level::kDisk;
  desk_.set_deadline(ticket, kNever);  // the store knows in the end
  owner_->add(at(now), std::move(items->jobs), call.repeat, admitted,
              {caller.node, caller.kind == Caller::Kind::kClient}, beside);
}

void Peer::serve(const Now&, Ticket ticket, call::Declare& call) {
  if (!relay_)
    return close_call(
        ticket, fail(Code::kNoStore, "a durable registration needs a node with a data directory"));
  if (auto good = outbox::Registered::make(config_.id, call.name, call.record); !good)
    return close_call(ticket, fail(good.error()));
  changes_.emplace_back(ticket, std::move(call));
}

void Peer::make_change(Ticket ticket, const call::Declare& call) {
  follow_records(turn_);  // a removal of which it has just heard comes first
  const auto* before = relay_->registrations().find(config_.id, call.name);
  if (before == nullptr && relay_->registrations().size() >= limits::kDurableRegistrations) {
    return close_call(
        ticket, fail(Code::kFull, "there are " + std::to_string(limits::kDurableRegistrations) +
                                      " durable registrations already: remove some"));
  }
  const DurableRecord record{
      call.record.wanted, call.record.options, config_.name,
      std::max<std::uint64_t>(relay_->inbox(call.name).head().generation, 1)};
  if (before == nullptr || call::to_body(before->record) != call::to_body(record)) {
    const auto made = settings_->change(durable_record(config_.id, call.name),
                                        call::to_body(record), random_id<wire::ChangeId>(random_));
    if (!made) return close_call(ticket, fail(made.error()));
    if (before == nullptr || before->record.wanted.count != record.wanted.count)
      relay_->inbox(call.name).count_anew(turn_);
  }
  close_call(ticket, Nothing{}, settings_->stored(turn_));
}

void Peer::serve(const Now& now, Ticket ticket, call::ViewOutbox& call) {
  if (!relay_) return forward(now, ticket, std::move(call));
  relay_->look(at(now), call,
               [this, ticket](Result<Bytes> body) { close_call(ticket, std::move(body)); });
}

void Peer::serve(const Now& now, Ticket ticket, call::ChangeOutbox& call) {
  const bool removes = call.how == call::ChangeOutbox::How::kRemove;
  if (!relay_) return forward(now, ticket, std::move(call), removes ? any_owner() : NodeId{});
  if (removes) return void(changes_.emplace_back(ticket, std::move(call)));
  desk_.set_deadline(ticket, kNever);
  relay_->change(at(now), call, [this, ticket](Turn& turn, const Result<std::uint64_t>& count) {
    meta::set_format_version(turn.batch(Level::kDisk),
                             meta::kFormatVersion);  // so that there is a sync to wait for
    close_call(ticket, count.map(counted), turn.after(Level::kDisk));
  });
}

void Peer::make_change(Ticket ticket, const call::ChangeOutbox& call) {
  follow_records(turn_);
  std::map<std::string, std::string> found;  // records, and what people call them
  for (const auto& one : relay_->info(turn_.mono, call.destination).destinations) {
    if (!one.topic.empty() && !call.destination.empty())
      found[durable_record(one.node, one.name)] =
          one.name + "@" + one.node_name + " (@" + one.node.hex() + ")";
  }
  if (found.empty() && call.repeat) return close_call(ticket, counted(0), settings_->stored(turn_));
  if (found.empty())
    return close_call(ticket, fail(Code::kNotFound,
                                   "there is no durable registration " + shown(call.destination)));
  if (found.size() > 1) {
    auto why = shown(call.destination) + " is registered at several nodes; name one:";
    for (const auto& [record, label] : found) why.append(" ").append(label);
    return close_call(ticket, fail(Code::kInvalid, fit_text(why, limits::kErrorBytes)));
  }
  const auto made = settings_->change(found.begin()->first, {}, random_id<wire::ChangeId>(random_));
  close_call(ticket, made.map([](const auto&) { return counted(1); }), settings_->stored(turn_));
}

}  // namespace headrace
