#include "core/call/schedule_codec.h"

#include "core/base/utf8.h"
#include "core/call/event_row.h"
#include "core/call/job/job_options.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

using Suspended = ScheduleDefinition::Suspended;

Result<void> put_item(Bytes& item, ScheduleSpec& spec) {
  if (spec.job.has_value() == spec.event.has_value())
    return fail(Code::kInvalid,
                "a schedule needs either a job or an event: give exactly one of the two");
  if (spec.job) {
    return to_new_job(std::move(*spec.job)).and_then([&](NewJob job) -> Result<void> {
      if (std::exchange(job.id, JobId::from_halves(0, 1)))
        return fail(Code::kInvalid,
                    "the job of a schedule cannot have an `id`, because each run gets a new id");
      call::Put::whole(item, job);
      return {};
    });
  }
  if (!spec.event || spec.event->id || spec.event->level != Level::kDisk)
    return fail(Code::kInvalid,
                "the event of a schedule cannot have an `id` or a `level`, because each run gets a "
                "new id and level disk");
  return append_item(item, *spec.event, EventId::from_halves(0, 1));
}

}  // namespace

Result<void> check_schedule_name(std::string_view name) {
  bool good = !name.empty() && name.size() <= limits::kScheduleNameBytes;
  for (auto left = name; good && !left.empty();) {
    const auto c = take_code_point(left);
    good = c != kBadUtf8 && !is_blank_or_control(c);
  }
  if (good) return {};
  return fail(Code::kInvalid, "invalid schedule name " + shown(name) + ": give 1 to " +
                                  std::to_string(limits::kScheduleNameBytes) +
                                  " bytes of UTF-8 without spaces");
}

Result<ScheduleDefinition> to_definition(ScheduleSpec spec) {
  if (spec.jitter < Millis{0} || spec.jitter > kLongestDuration)
    return fail(Code::kInvalid, "jitter must be between 0 and 100 years");
  ScheduleDefinition made{std::move(spec.when), std::move(spec.tz), {},         spec.catch_up,
                          spec.overlap,         spec.jitter,        spec.first, spec.last};
  if (spec.suspended) made.suspended = *spec.suspended ? Suspended::kYes : Suspended::kNo;
  made.failover = spec.failover;
  return put_item(made.item, spec).map([&] { return std::move(made); });
}

ScheduleSpec to_spec(const ScheduleDefinition& of) {
  ScheduleSpec spec{of.when,   {},       {},      of.tz, of.catch_up, of.overlap,
                    of.jitter, of.first, of.last, {},    of.failover};
  if (of.suspended != Suspended::kAsItIs) spec.suspended = of.suspended == Suspended::kYes;
  auto items = read_items(of.item, 1).value_or(Items{});
  for (auto& job : items.jobs) spec.job = to_job_spec(std::move(job));
  for (const auto bytes : items.events) {
    if (const auto row = EventRow::read(bytes)) spec.event = to_durable_event(*row);
  }
  return spec;
}

namespace call {
namespace {

struct ScheduleHistory {
  ScheduleInfo& of;
  void fields(auto& f) { f.maybe(of.last).maybe(of.outcome).one(of.counts); }
};

}  // namespace

template <>
struct Row<ScheduleRow> {
  static void fields(auto& f, ScheduleRow& row) {
    constexpr std::size_t kMostTimes = 1'000;
    ScheduleInfo& of = row.info;
    ScheduleHistory history{of};
    f.text(of.name, limits::kScheduleNameBytes).one(row.definition).number(of.state);
    f.text(of.remark, limits::kErrorBytes).one(of.declarer).flag(of.orphan);
    f.id(of.home).text(of.home_name, limits::kNameBytes);
    f.id(of.fires_at).text(of.fires_at_name, limits::kNameBytes);
    instants(f, of.next, kMostTimes);
    f.one(history);
  }
};

template <>
struct Row<ScheduleAnswer> {
  static void fields(auto& f, ScheduleAnswer& of) {
    f.list(of.rows, limits::kFindLimit).flag(of.more);
    f.texts(of.ended, 2 * limits::kSettings, limits::kScheduleNameBytes);
    f.id(of.run.id).flag(of.run.event).flag(of.run.skipped).text(of.warning, limits::kErrorBytes);
  }
};

Bytes to_body(ScheduleAnswer answer) { return to_bytes(std::move(answer)); }
bool from_body(BytesView body, ScheduleAnswer& answer) { return from_bytes(body, answer); }

}  // namespace call
}  // namespace headrace
