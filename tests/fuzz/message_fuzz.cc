// One message, a call or the body of its answer, or a value: what is read from it has one form. Messages of
// membership and of shared records have fuzzers of their own.
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "core/base/check.h"
#include "core/call/calls.h"
#include "core/call/event_row.h"
#include "core/context/node_advert.h"
#include "core/engine/replaced_stores.h"
#include "core/event/registration/registration_advert.h"
#include "core/event/route.h"
#include "core/job/messages.h"
#include "core/job_store/transfer_batch.h"
#include "core/peer/revocation_exchange.h"
#include "core/router/caller_identity.h"
#include "core/router/hello_refusal.h"
#include "core/router/lookup_hint.h"
#include "core/schedule/exchange.h"
#include "core/schedule/record.h"
#include "core/schedule/times.h"
#include "core/value/value_codec.h"
#include "core/wire/beacon.h"
#include "core/wire/blob.h"
#include "core/wire/call.h"
#include "core/wire/event.h"
#include "core/wire/event_extras.h"
#include "core/wire/event_frame.h"
#include "core/wire/frame.h"
#include "core/wire/job.h"
#include "core/wire/tally.h"
#include "core/wire/window.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/shared_memory.h"

using namespace headrace;

namespace {

wire::Reader behind_kind(BytesView message) {
  wire::Reader in(message);
  in.array(64);
  in.u64();
  return in;
}

template <typename Message>
void whole(BytesView message) {
  Message once;
  auto in = behind_kind(message);
  if (!in.ok() || !decode(in, once)) return;
  Bytes bytes;
  encode(bytes, once);
  Message again;
  auto second = behind_kind(bytes);
  HEADRACE_CHECK(decode(second, again));
  Bytes same;
  encode(same, again);
  HEADRACE_CHECK(same == bytes);
}

// Parts of messages.
template <typename Part>
void part(BytesView message) {
  Part once;
  auto in = behind_kind(message);
  decode(in, once);
  if (!in.ok()) return;
  Bytes bytes;
  wire::Writer out(bytes);
  encode(out, once);
  Part again;
  wire::Reader second(bytes);
  decode(second, again);
  HEADRACE_CHECK(second.ok() && second.at_end());
  Bytes same;
  wire::Writer last(same);
  encode(last, again);
  HEADRACE_CHECK(same == bytes);
}

template <typename Message>
void of_run(BytesView message) {
  Message once, again;
  auto in = behind_kind(message);
  if (!job::read_message(in, once)) return;
  const auto bytes = job::to_message(once);
  auto second = behind_kind(bytes);
  HEADRACE_CHECK(job::read_message(second, again) && job::to_message(again) == bytes);
}

void value(BytesView bytes) {
  const auto value = decode_value(bytes);
  if (!value) return;
  const auto again = encode(*value);
  if (!again) return;  // it is larger in its one form
  const auto same = decode_value(*again);
  HEADRACE_CHECK(same && encode(*same) == again);  // bytes: a NaN is unlike itself
}

void extras(BytesView bytes) {
  wire::EventExtras once, again;
  if (!wire::decode_extras(bytes, once)) return;
  const auto same = wire::encode_extras(once);
  HEADRACE_CHECK(wire::decode_extras(same, again) && wire::encode_extras(again) == same);
}

void short_form(const wire::PreviousEvent& previous, const wire::EventMessage& event) {
  std::vector<char> room(encoded_bound(event));
  wire::Reader in(BytesView(room.data(), encode_next_at(room.data(), previous, event)));
  const auto fields = in.array(64);
  in.u64();
  wire::EventMessage again;
  HEADRACE_CHECK(decode_next(in, fields, previous, again) && in.at_end() && again == event);
}

// A frame of events, as one comes from a publisher.
void events(BytesView message) {
  wire::EventFrame frame;
  auto in = behind_kind(message);
  if (!in.ok() || !decode(in, frame, wire::Reader(message).array(64))) return;
  std::uint64_t shared = 0;
  for (const auto& reference : frame.references) {
    HEADRACE_CHECK(reference.block.size <= limits::kSharedFrameBytes - shared);
    shared += reference.block.size;
  }
  wire::Reader each(frame.events);
  wire::PreviousEvent previous;
  while (each.ok() && !each.at_end()) {
    const auto fields = each.array(64);
    const bool is_next = each.u64() == number(wire::Kind::kNextEvent);
    wire::EventMessage once, again;
    if (!(is_next ? decode_next(each, fields, previous, once) : decode(each, fields, once))) return;
    if (can_follow(previous, once)) short_form(previous, once);
    previous = wire::PreviousEvent::of(once);
    Bytes bytes;
    encode(bytes, once);
    wire::Reader second(bytes);
    const auto count = second.array(64);
    second.u64();
    HEADRACE_CHECK(decode(second, count, again) && again == once);
  }
}

void frame(BytesView bytes) {
  wire::FrameReader reader(bytes);
  while (reader.next()) continue;
  static_cast<void>(wire::release_text(reader.release()));
  static_cast<void>(read_client_hello(bytes));
  static_cast<void>(refuse_hello(bytes, {Code::kStore, "damaged"}));
}

void beacon(BytesView bytes) {
  const auto once = wire::decode_beacon(bytes);
  if (!once) return;
  Bytes same;
  encode(same, *once);
  HEADRACE_CHECK(wire::decode_beacon(same).has_value());
}

// What a node says of itself, and of what its programs want to hear.
void advert(BytesView bytes) {
  if (const auto once = decode_advert(bytes)) {
    const auto same = encode_advert(*once);
    const auto again = decode_advert(same);
    HEADRACE_CHECK(again.has_value() && encode_advert(*again) == same);
  }
  RegistrationAdvert once, again;
  wire::Reader in(bytes);
  decode(in, once);
  if (!in.ok()) return;
  Bytes same;
  wire::Writer out(same);
  encode(out, once);
  wire::Reader second(same);
  decode(second, again);
  HEADRACE_CHECK(second.ok() && again == once);
}

void question(BytesView where) {
  const auto once = Condition::parse(where, true).question;
  if (!once) return;
  std::string_view text = once->text();
  const auto again = NamedFilter::take(text);
  HEADRACE_CHECK(again && text.empty() && again->text() == once->text());
  static_cast<void>(once->verdict_in(where));
}

std::optional<Bytes> repacked(BytesView row) {
  auto transfer = job::read_transfer(row);
  if (!transfer) return {};
  std::vector<job::PackedJob> jobs;
  for (auto& one : transfer->jobs)
    jobs.push_back(job::pack_job(std::make_shared<job::Job>(std::move(one)), {}));
  return job::transfer_row(transfer->label, jobs);
}

void transfer(const Bytes& body) {
  if (const auto once = repacked(Bytes(EventRow::kFixedBytes, '\0') + body))
    HEADRACE_CHECK(repacked(*once) == once);
}

void schedules(BytesView bytes) {
  schedule::TellMarks once, again;
  if (auto in = behind_kind(bytes); schedule::read_message(in, once)) {
    const auto same = schedule::to_message(once);
    auto second = behind_kind(same);
    HEADRACE_CHECK(schedule::read_message(second, again) && schedule::to_message(again) == same);
    for (auto& mark : again.marks) {
      mark.merge(once.marks.front());
      HEADRACE_CHECK(mark.through >= once.marks.front().through);
    }
  }
  if (ScheduleAnswer answer; call::from_body(bytes, answer))
    HEADRACE_CHECK(call::from_body(call::to_body(answer), answer));
  schedule::Record record;
  if (!call::from_bytes(bytes, record)) return;
  static_cast<void>(to_spec(record.definition));
  const auto times = schedule::Times::make("s", record.definition, {});
  const auto first = times ? times->next(record.since) : std::nullopt;
  const WallTime now{std::chrono::hours{24 * 365 * 60}};
  if (!first || *first > now || !times->is_missed(*first, now)) return;
  const auto pause = times->sort_out(*first, now);
  HEADRACE_CHECK(pause.passed <= pause.through && *first <= pause.through &&
                 times->is_missed(pause.through, now));
}

// The owner relies on these rules when it links the jobs of a workflow.
void check_items(BytesView bytes) {
  static_cast<void>(has_workflow(bytes));
  const auto items = read_items(bytes, limits::kOutputJobs);
  if (!items) return;
  const std::vector<NewJob>& jobs = items->jobs;
  std::vector<std::uint32_t> parts(jobs.size());
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    const WorkflowStep& step = *jobs[i].step;
    HEADRACE_CHECK(step.distance <= i && step.link.key.is_zero() && step.link.root.is_zero());
    if (step.distance == 0) continue;
    HEADRACE_CHECK(!jobs[i].id && !step.returned && jobs[i].level != Level::kMemory);
    const std::size_t parent = i - step.distance;
    if (step.wait && step.wait->mode == PartsMode::kOnError) {
      HEADRACE_CHECK(jobs[parent].step->has_error_handler && ++parts[i] == 1);
    } else {
      HEADRACE_CHECK(step.link.index == parts[parent]++);
    }
  }
  for (std::size_t i = 0; i < jobs.size(); ++i)
    HEADRACE_CHECK(jobs[i].step->wait.value_or(PartsWait{}).parts == parts[i]);
}

template <typename T>
void check_fields(BytesView bytes) {
  T once, again;
  if (!call::from_bytes(bytes, once)) return;
  const Bytes same = call::to_bytes(once);
  HEADRACE_CHECK(call::from_bytes(same, again) && call::to_bytes(again) == same);
}

// --- Calls and their answers.

const call::Terms kTerms{limits::kResultBytes, WallTime{std::chrono::hours{24 * 365 * 50}}};

std::optional<call::Any> read(BytesView message) {
  wire::Reader in(message);
  in.array(64);
  const auto kind = static_cast<wire::Kind>(in.u64(UINT8_MAX));
  in.u64();
  if (!in.ok()) return {};
  return call::decode(in, kind, [](std::uint64_t blob) {
    return blob % 2 == 0 ? std::optional(Bytes("in pieces")) : std::nullopt;
  });
}

Bytes write(call::Any call) {
  Bytes message;
  encode(message, 7, call, false, [](BytesView) { return std::uint64_t{2}; });
  return message;
}

void check_call(BytesView message) {
  const auto call = read(message);
  if (!call) return;
  const auto bytes = write(*call);
  const auto again = read(bytes);
  HEADRACE_CHECK(again.has_value() && again->index() == call->index());
  HEADRACE_CHECK(write(*again) == bytes);
}

template <typename T>
void check_answer(BytesView body) {
  T answer;
  if (!call::from_body(body, kTerms, answer)) return;
  const auto bytes = call::to_body(answer, kTerms);
  if (!bytes) return;  // a result that takes more in its shortest form
  T again;
  HEADRACE_CHECK(call::from_body(*bytes, kTerms, again));
  HEADRACE_CHECK(call::to_body(again, kTerms) == bytes);
}

template <typename... Answers>
void check_answers(BytesView body, const std::variant<Answers...>*) {
  (check_answer<Answers>(body), ...);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  // A buffer of its own size, so that a step past its end shows.
  const Bytes input(reinterpret_cast<const char*>(data), size);
  whole<wire::JobItem>(input);
  whole<wire::JobDone>(input);
  whole<wire::JobDoneAck>(input);
  whole<wire::JobHandBack>(input);
  whole<wire::JobClaims>(input);
  whole<wire::JobClaimsAck>(input);
  whole<wire::BlobPiece>(input);
  whole<wire::AnswerMessage>(input);
  whole<wire::WaitCause>(input);
  whole<wire::ClientWarning>(input);
  whole<wire::ClientAlive>(input);
  whole<wire::KnownSubscriptions>(input);
  whole<wire::Tally>(input);
  whole<ReplacedStore>(input);
  whole<CallOnBehalf>(input);
  whole<RevocationsMessage>(input);
  whole<wire::ClientEventMessage>(input);
  whole<wire::EventGone>(input);
  part<wire::WindowId>(input);
  part<wire::Announce>(input);
  part<wire::Mark>(input);
  part<wire::WindowOver>(input);
  part<wire::WindowState>(input);
  part<wire::LaneHead>(input);
  part<wire::LaneMark>(input);
  part<wire::LaneQuery>(input);
  part<wire::LaneState>(input);
  part<wire::PoolOffer>(input);
  part<std::vector<wire::PoolReference>>(input);
  of_run<job::Report>(input);
  of_run<job::Order>(input);
  of_run<job::Recall>(input);
  of_run<job::News>(input);
  of_run<job::Fence>(input);
  question(input);
  transfer(input);
  if (Headway headway; call::from_bytes(input, headway))
    HEADRACE_CHECK(call::from_bytes(call::to_bytes(headway), headway));
  if (call::FindIds::Found found; call::from_bytes(input, found))
    HEADRACE_CHECK(found.indexes.size() <= limits::kIdsInQuestion);
  if (LookupHint hint; call::from_bytes(input, hint))
    HEADRACE_CHECK(hint.owners.size() <= LookupHint::kOwners);
  schedules(input);
  job::Terms terms;
  call::from_bytes(input, terms);
  check_items(input);
  check_fields<call::ReadParts::Page>(input);
  check_fields<call::FindAdds::Found>(input);
  check_fields<call::FindWaits::Found>(input);
  check_fields<call::PutOutcomes::Rows>(input);
  check_fields<call::ExchangeFacts::Reply>(input);
  check_fields<call::ConfirmStops::Reply>(input);
  check_fields<call::CountWorkflow::Reply>(input);
  check_fields<WorkflowLink>(input);
  check_fields<PartsWait>(input);
  extras(input);
  value(input);
  events(input);
  frame(input);
  beacon(input);
  advert(input);
  std::uint64_t number = 0;
  static_cast<void>(wire::decode_body(input, number));
  std::vector<wire::KeptRegistration> kept;
  static_cast<void>(wire::decode_body(input, kept));
  check_call(input);
  check_answers(input, static_cast<const Answer*>(nullptr));
  return 0;
}
