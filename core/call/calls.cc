#include "core/call/calls.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/reason.h"
#include "core/wire/call.h"
#include "headrace/limits/fields.h"

namespace headrace::call {
namespace {

using Read = std::optional<Any> (*)(wire::Reader& in, const Join& join);

template <typename Call>
std::optional<Any> read(wire::Reader& in, const Join& join) {
  Call call;
  const bool whole = Get::rest(in, call, &join);
  if (!whole || !in.ok()) return {};
  return Any(std::move(call));
}

template <typename... Calls>
constexpr auto readers(const std::variant<Calls...>*) {
  return std::array<std::pair<Kind, Read>, sizeof...(Calls)>{{{Calls::kKind, &read<Calls>}...}};
}
constexpr auto kReaders = readers(static_cast<const Any*>(nullptr));

constexpr bool each_once() {
  for (const auto& one : kReaders) {
    const auto same = [&](const auto& other) { return other.first == one.first; };
    if (std::count_if(kReaders.begin(), kReaders.end(), same) != 1) return false;
  }
  return true;
}
static_assert(each_once(), "two calls have one kind");

bool is_of_schedules(const Any& call) {
  return std::holds_alternative<ChangeSchedule>(call) ||
         std::holds_alternative<ViewSchedules>(call);
}

}  // namespace

Result<AddJobs> add_of(std::vector<JobSpec> specs) {
  if (specs.size() > limits::kAddMany) {
    return fail(Code::kInvalid, std::to_string(specs.size()) + " jobs in one call; the limit is " +
                                    std::to_string(limits::kAddMany));
  }
  AddJobs add;
  add.jobs.reserve(specs.size());
  for (auto& spec : specs) {
    auto job = to_new_job(std::move(spec));
    if (!job && specs.size() == 1) return fail(job.error());
    if (!job)
      return fail("job " + std::to_string(add.jobs.size() + 1) + " of the list: ", job.error());
    add.repeat = add.repeat || job->id;
    add.jobs.push_back(std::move(*job));
  }
  return add;
}

std::size_t bytes_of(const NewJob& job) {
  return sizeof job + job.topic.size() + job.params.size() + job.payload.size() +
         (job.extras ? job.extras->bytes() : 0);
}

std::size_t bytes_of(const Any& call) {
  std::size_t bytes = 0;
  if (const auto* add = std::get_if<AddJobs>(&call)) {
    for (const auto& job : add->jobs) bytes += bytes_of(job);
  } else if (const auto* event = std::get_if<Publish>(&call)) {
    bytes = event->params.size() + event->payload.size();
  } else if (const auto* transaction = std::get_if<Transact>(&call)) {
    bytes = transaction->items.size();
  } else if (const auto* change = std::get_if<ChangeSetting>(&call)) {
    bytes = change->name.size() + (change->value ? change->value->size() : 0);
  }
  return bytes;
}

bool changes(const Any& call) {
  return std::visit([](const auto& which) { return requires { which.kChanges; }; }, call);
}

Action action_of(const Any& call) {
  return std::visit(
      [](const auto& which) {
        if constexpr (requires { which.action(); }) {
          return which.action();
        } else {
          return which.kAction;
        }
      },
      call);
}

bool only_reads(const Any& call) {
  return !changes(call) && (action_of(call) == Action::kRead || action_of(call) == Action::kGetJob);
}

Bytes cancellation(std::uint64_t number, const Any& call) {
  Bytes message;
  if (only_reads(call)) encode(message, wire::CancelCall{number});
  return message;
}

std::uint64_t* follows_of(Any& call) {
  if (auto* add = std::get_if<AddJobs>(&call)) return &add->follows;
  if (auto* transaction = std::get_if<Transact>(&call)) return &transaction->follows;
  return nullptr;
}

AddLabel* label_of(Any& call) {
  if (auto* add = std::get_if<AddJobs>(&call)) return &add->label;
  if (auto* transaction = std::get_if<Transact>(&call)) return &transaction->label;
  return nullptr;
}

bool adds(const Any& call) {
  return std::holds_alternative<AddJobs>(call) || std::holds_alternative<AddPart>(call) ||
         std::holds_alternative<Transact>(call);
}

wire::Lane lane_of(const Any& call, BytesView message) {
  if (adds(call) || std::holds_alternative<Publish>(call) ||
      std::holds_alternative<PutOutcomes>(call) || std::holds_alternative<KeepIds>(call)) {
    return wire::Lane::kData;
  }
  const bool may_be_large =
      std::holds_alternative<ChangeSetting>(call) || std::holds_alternative<FindIds>(call) ||
      std::holds_alternative<FindAdds>(call) || std::holds_alternative<ExchangeFacts>(call) ||
      std::holds_alternative<ConfirmStops>(call) || std::holds_alternative<FindWaits>(call) ||
      is_of_schedules(call);
  return may_be_large ? wire::lane_of(message) : wire::Lane::kControl;
}

void encode(Bytes& out, std::uint64_t number, Any& call, bool repeat, const Cut& cut) {
  std::visit(
      [&](auto& which) {
        if constexpr (requires { which.repeat; }) which.repeat = which.repeat || repeat;
        Put::message(out, which.kKind, number, which, &cut);
      },
      call);
}

bool is_call(Kind kind) {
  return std::any_of(kReaders.begin(), kReaders.end(),
                     [&](const auto& one) { return one.first == kind; });
}

std::optional<Any> decode(wire::Reader& in, Kind kind, const Join& join) {
  for (const auto& [known, read] : kReaders) {
    if (known == kind) return read(in, join);
  }
  return {};
}

}  // namespace headrace::call
