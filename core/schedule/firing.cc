#include "core/schedule/firing.h"

#include "core/wire/frame.h"
#include "headrace/limits/fields.h"

namespace headrace::schedule {
namespace {

// The finalizer of SplitMix64, which is a bijection.
std::uint64_t mixed(std::uint64_t x) {
  x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ULL;
  x = (x ^ x >> 27) * 0x94d049bb133111ebULL;
  return x ^ x >> 31;
}

// The inverse of mixed().
std::uint64_t unmixed(std::uint64_t x) {
  x = (x ^ x >> 31 ^ x >> 62) * 0x319642b2d24d8ec3ULL;
  x = (x ^ x >> 27 ^ x >> 54) * 0x96de1b173f119089ULL;
  return x ^ x >> 30 ^ x >> 60;
}

Result<Bytes> with_occasion(BytesView params, const FiringContext& occasion) {
  return (params.empty() ? ParamSet{} : decode_params(params))
      .and_then([&](ParamSet all) -> Result<Bytes> {
        if (all.contains("$due") || all.contains("$schedule"))
          return fail(Code::kInvalid,
                      "the parameters $due and $schedule are set by the schedule: use other names");
        return encode(all.set("$due", occasion.due).set("$schedule", occasion.name));
      });
}

// Ordinary job options implement the overlap rule: an ordering key queues the job, and a unique key
// skips it. So the rule survives crashes, and holds within one owner or one cluster queue.
void set_overlap(JobExtras& extras, const ScheduleDefinition& of, const FiringContext& occasion,
                 const std::string& tag) {
  if (of.overlap == Overlap::kAllow) return;
  const bool skips = of.overlap == Overlap::kSkip, all = of.catch_up == CatchUp::kAll;
  // The job's own unique key may be free again while the job runs, and then skips nothing.
  const bool frees_key = extras.unique_until != UniqueUntil::kDone || extras.unique_for != Millis{};
  if ((!skips || all || frees_key) && extras.key.empty()) extras.key = tag;
  // Catching up all missed times needs no unique key, which would skip all but the first job.
  if (skips && !(all && occasion.caught_up) && extras.unique.empty()) extras.unique = tag;
}

Result<FiringOutput> make_job(NewJob job, const ScheduleDefinition& of,
                              const FiringContext& occasion) {
  JobExtras& extras = job.extras.edit();
  if (job.not_before || extras.expires)
    return fail(Code::kInvalid,
                "the job of a schedule cannot have a fixed time in `not_before` or `expires`: give "
                "`delay`, or `expires` as a duration");
  if (extras.deadline)
    return fail(Code::kInvalid,
                "the job of a schedule cannot have a fixed time in `deadline`: give a duration");
  if (job.level != Level::kDisk)
    return fail(
        Code::kInvalid,
        "the job of a schedule must have level disk, so that each scheduled time fires only once");
  if (extras.tags.size() >= limits::kJobTags) {
    return fail(Code::kInvalid, "the job of a schedule can have at most " +
                                    std::to_string(limits::kJobTags - 1) +
                                    " tags, because the schedule adds a tag with its name");
  }
  auto params = with_occasion(job.params, occasion);
  if (!params) return fail(params.error());
  if (occasion.expires && extras.expires_in == Millis{})
    extras.expires = *occasion.expires + extras.delay;
  job.id = occasion.id;
  job.params = std::move(*params);
  set_overlap(extras, of, occasion, extras.tags.emplace_back(std::string(kTag) + occasion.name));
  return FiringOutput{std::move(job)};
}

Result<FiringOutput> make_event(EventRow event, const FiringContext& occasion) {
  if (event.has(EventRow::kLocal))
    return fail(Code::kInvalid, "the event of a schedule can't be `local`: any node may fire it");
  return with_occasion(event.params, occasion).map([&](const Bytes& params) {
    event.id = EventId::from_raw(occasion.id.raw());
    event.params = params;
    return FiringOutput{{}, event.bytes()};
  });
}

}  // namespace

std::uint64_t name_hash(std::string_view name) { return mixed(wire::cluster_hash(name)); }

JobId firing_id(std::string_view name, WallTime due) {
  const auto of_name = name_hash(name);
  const auto low = mixed(of_name + static_cast<std::uint64_t>(due.time_since_epoch().count()));
  return JobId::from_halves(mixed(of_name ^ low), low);
}

std::uint64_t name_hash_in(const JobId& id) { return unmixed(id.high()) ^ id.low(); }

Result<FiringOutput> make(const ScheduleDefinition& definition, const FiringContext& occasion) {
  auto items = read_items(definition.item, 1);
  if (!items) return fail(items.error());
  if (!items->jobs.empty()) return make_job(std::move(items->jobs.front()), definition, occasion);
  const auto event = items->events.empty() ? std::nullopt : EventRow::read(items->events.front());
  if (!event) return fail(Code::kInvalid, "it has neither a job nor an event");
  return make_event(*event, occasion);
}

}  // namespace headrace::schedule
