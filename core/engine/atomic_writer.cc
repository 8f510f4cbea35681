#include "core/engine/atomic_writer.h"

namespace headrace {

using schedule::Port;
using Source = outbox::Relay::Source;

AtomicWriter::AtomicWriter(Turn& turn, job::JobOwner& owner, outbox::Relay& relay,
                           std::string_view credential)
    : turn_(turn),
      owner_(owner),
      relay_(relay),
      of_schedules_{job::AddedBy().with(credential, {})} {
  owner_.outcomes().publish_by(
      [this](Turn&, const std::vector<BytesView>& events, std::string_view holder) {
        return relay_.publish(turn_, events, Source::kJob, holder).map([&](const auto&) {
          return relay_.seal(turn_);
        });
      });
}

Result<Committed> AtomicWriter::publish(const std::vector<BytesView>& events, Source source,
                                        Level level, const call::AddLabel& label,
                                        std::string_view holder) {
  owner_.admission().caller_order().on_complete(turn_, label);
  auto stored = relay_.publish(turn_, events, source, holder);
  if (!stored) return fail(stored.error());
  for (Stored& one : *stored) one.level = level;
  return Committed{std::move(*stored)};
}

void AtomicWriter::commit(Items items, Level level, bool look_up, const job::Origin& from,
                          std::string_view holder, Done done) {
  const auto source = items.keeps_unmatched ? Source::kTable : Source::kCaller;
  if (items.jobs.empty() && !owner_.admission().has_waiting_adds(from))
    return done(publish(items.events, source, level, from.label, holder), level);
  // The events may have to wait for a later turn.
  struct Events {
    std::vector<Bytes> rows;
    std::string holder;
    std::vector<Stored> stored{};
  };
  const auto events = std::make_shared<Events>(
      Events{{items.events.begin(), items.events.end()}, std::string(holder)});
  if (items.jobs.empty()) {
    auto next = [this, events, source, level, label = from.label, done = std::move(done)] {
      done(
          publish({events->rows.begin(), events->rows.end()}, source, level, label, events->holder),
          level);
    };
    return owner_.admission().after_waiting_adds(from, std::move(next));
  }
  const auto beside = [this, events, source](Turn&) {
    return relay_.publish(turn_, {events->rows.begin(), events->rows.end()}, source, events->holder)
        .map([&](std::vector<Stored> stored) {
          events->stored = std::move(stored);
          return relay_.seal(turn_);
        });
  };
  auto admitted = [events, done = std::move(done)](Result<Added> added) {
    if (!added) return done(fail(added.error()), Level::kDisk);
    done(Committed{std::move(events->stored), std::move(added->ids), std::move(added->repeats)},
         Level::kDisk);
  };
  for (NewJob& job : items.jobs) job.level = Level::kDisk;
  owner_.admission().add(turn_, std::move(items.jobs), look_up, std::move(admitted), from, beside);
}

void AtomicWriter::fire(schedule::FiringOutput made, bool look_up, const Port::Beside& mark,
                        const Port::Done& done) {
  if (!made.job) return done(turn_, fire_event(made.event, mark));
  const auto admitted = [this, done](const Result<Added>& added) {
    done(turn_, added.map([](const Added& one) {
      return Port::Run{{one.ids.front(), false, one.existed(0)}, one.is_repeat(0)};
    }));
  };
  job::Origin from = of_schedules_;
  if (!made.credential.empty()) from.adder = from.adder.with(made.credential, made.tenant);
  owner_.admission().add(turn_, {std::move(*made.job)}, look_up, admitted, from, mark);
}

Result<Port::Run> AtomicWriter::fire_event(BytesView event, const Port::Beside& mark) {
  auto rows = mark(turn_);
  if (!rows) return fail(rows.error());
  const auto stored = relay_.publish(turn_, {event}, Source::kJob);
  if (stored) rows->append(relay_.seal(turn_));
  write(*rows);
  return stored.map([&](const auto&) {
    return Port::Run{{JobId::from_raw(EventRow::id_of(event).raw()), true}};
  });
}

void AtomicWriter::end_turn(JobTransfer& job_transfer, schedule::Scheduler& scheduler) {
  owner_.end_turn(turn_);
  relay_.end_turn(turn_);
  job_transfer.end_turn(turn_);
  scheduler.end_turn(turn_);
}

}  // namespace headrace
