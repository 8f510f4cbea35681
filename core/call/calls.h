// Calls: what a program asks of its node, a client of a node elsewhere, and a node without a store of its
// owner. Each is one type: its kind on the wire, its answer, and its fields, for all who ask, pass on and
// answer it. `kChanges`: without an answer nobody knows whether it was done, and that is told.
//
// A new one: the next free number below, a type, a place in Any, and Peer::serve().
//
// On the wire a call is [kind, number, fields...]: `number` is the caller's, and comes back in the reply. One
// that was not answered is asked again: with `repeat` set, or an id that says that it is the same.
//
// Calls with a payload take the data lane, pieces of large payloads first. A reply that says kFull: too much
// is under way, ask again later.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/call/answers.h"
#include "core/call/durable_codec.h"
#include "core/call/fields.h"
#include "core/call/job_query.h"
#include "core/call/new_job.h"
#include "core/call/schedule_codec.h"
#include "core/call/wanted_fields.h"
#include "core/wire/frame.h"
#include "core/wire/kinds.h"
#include "core/wire/registration_calls.h"
#include "core/wire/settings.h"
#include "headrace/registration.h"

namespace headrace::call {

using wire::Kind;

// A client's first call: until it is answered its frames name cluster 0 and no receiver, and a node answers it
// whatever the head says.
struct Hello {
  static constexpr Kind kKind{101};
  using Answer = Greeting;

  template <typename Fields>
  void fields(Fields&) {}
};

// --- Jobs.

struct AddJobs {  // all or none
  static constexpr Kind kKind{91};
  static constexpr bool kChanges = true;
  using Answer = Added;
  bool repeat = false;  // they may have been added before
  std::vector<NewJob> jobs{};
  bool hears =
      false;  // the node that asks listens to $sys.job, which its advert may not have told yet
  std::uint64_t follows = 0;  // the caller's previous unanswered add: see add_order.h

  template <typename Fields>
  void fields(Fields& f) {
    f.flag(repeat)
        .list(jobs, limits::kAddMany)
        .later(hears, false)
        .later(follows, std::uint64_t{0});
  }
};

// Of an add that is too large for one message. All of its parts have one call number.
struct AddPart {
  static constexpr Kind kKind{106};
  static constexpr bool kChanges = true;
  // A number: of its jobs that the owner has. Once it says all they are added, and an Added follows if some existed.
  using Answer = Bytes;
  bool look_up = false;     // they may have been added before
  std::uint64_t first = 0;  // of these, among all
  std::uint64_t total = 0;
  std::vector<NewJob> jobs{};

  template <typename Fields>
  void fields(Fields& f) {
    f.flag(look_up)
        .number(first, limits::kAddMany)
        .number(total, limits::kAddMany)
        .list(jobs, limits::kAddMany);
  }
};

struct GetJob {
  static constexpr Kind kKind{92};
  using Answer = JobInfo;
  JobId id{};
  std::uint64_t result_bytes = limits::kResultBytes;  // the largest result that the caller takes
  bool payload = false;

  template <typename Fields>
  void fields(Fields& f) {
    f.id(id).later(result_bytes, std::uint64_t{limits::kResultInRow}).later(payload, false);
  }
};

struct FindJobs {
  static constexpr Kind kKind{93};
  using Answer = FoundJobs;
  JobFilter filter{};
  JobQuery query{};

  template <typename Fields>
  void fields(Fields& f) {
    f.number(filter.state, static_cast<std::uint64_t>(kLastJobState))
        .text(filter.topic, limits::kTopicBytes);
    f.number(filter.limit).later(filter.newest, false);
    f.later(query.detail, JobQuery::Detail::kAsReleased);
    if (QueryFields rest{filter, query}; query.detail != JobQuery::Detail::kAsReleased) f.one(rest);
  }
};

// The answer comes when the job has ended, or says how it stands after `patience`: then it is asked again.
struct WaitJob {
  static constexpr Kind kKind{94};
  using Answer = JobInfo;
  JobId id{};
  Millis patience{1000};
  std::uint64_t result_bytes = limits::kResultBytes;  // likewise

  template <typename Fields>
  void fields(Fields& f) {
    f.id(id).span(patience).later(result_bytes, std::uint64_t{limits::kResultInRow});
  }
};

// Done twice, each is as done once.
struct ChangeJobs {
  static constexpr Kind kKind{107};
  static constexpr bool kChanges = true;
  using Answer = ChangedJobs;
  enum class How : std::uint8_t { kStop, kDrop, kDropWaiting, kErase, kRetry };
  NodeId owner{};
  How how = How::kStop;
  std::vector<std::uint64_t> numbers{};

  template <typename Fields>
  void fields(Fields& f) {
    f.id(owner)
        .number(how, static_cast<std::uint64_t>(How::kRetry))
        .numbers(numbers, limits::kChangedJobs, UINT64_MAX);
  }
};

// --- Queues.

struct ChangeQueue {
  static constexpr Kind kKind{108};
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // its options then, encoded
  enum class How : std::uint8_t {
    kSet,      // these options, and makes it if need be
    kAmend,    // of one that is there
    kDeclare,  // unless it is there
    kReplace,  // all options, but whether it is suspended or draining
  };
  wire::ChangeId change{};
  How how = How::kSet;
  std::string name{};
  ParamSet options{};

  template <typename Fields>
  void fields(Fields& f) {
    f.id(change)
        .number(how, static_cast<std::uint64_t>(How::kReplace))
        .text(name, limits::kQueueNameBytes)
        .params(options);
  }
};

struct ViewQueues {
  static constexpr Kind kKind{109};
  using Answer = QueueView;
  enum class Part : std::uint8_t { kOwners, kQueues, kConsumers };
  Part part = Part::kOwners;
  NodeId node{};       // whose; zero: of any with a store
  std::string name{};  // of one queue, which is told in full

  template <typename Fields>
  void fields(Fields& f) {
    f.number(part, static_cast<std::uint64_t>(Part::kConsumers))
        .id(node)
        .text(name, limits::kQueueNameBytes);
  }
};

// These two begin or go on with something that takes time, and are asked again until it is done.
struct MoveQueue {
  static constexpr Kind kKind{114};
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // a Headway
  NodeId at{};           // who answers: only its home begins a move, unless by force
  std::string name{};
  NodeId to{};
  bool force = false;
  enum class Step : std::uint8_t {
    kBegin,   // unless it is under way
    kFollow,  // it has begun, and is not to begin again if it was undone
    kCancel,  // whichever move is under way; `to` is zero
  };
  Step step = Step::kBegin;

  void fields(auto& f) {
    f.id(at).text(name, limits::kQueueNameBytes).id(to).flag(force).later(step, Step::kBegin);
  }
};

struct HandOver {  // only a node's own program asks for it
  static constexpr Kind kKind{115};
  using Answer = Bytes;  // a Headway
  enum class Step : std::uint8_t {
    kGo,
    kPress,  // jobs that still run are taken back
    kStay,   // it is given up
  };
  Step step = Step::kGo;
  std::string heir{};
  bool retire = false;

  void fields(auto&) {}
};

// Which of the jobs that came to an owner from elsewhere it still remembers.
struct FindIds {
  static constexpr Kind kKind{118};
  using Answer = Bytes;  // a Found
  struct Found {
    std::vector<std::size_t> indexes{};  // into `ids`

    void fields(auto& f) { f.numbers(indexes, limits::kIdsInQuestion, limits::kIdsInQuestion - 1); }
  };
  NodeId at{};  // who answers
  std::vector<JobId> ids{};
  bool tombstones = true;  // a job that has moved on counts as well

  void fields(auto& f) { f.id(at).ids(ids, limits::kIdsInQuestion).flag(tombstones); }
};

// --- Schedules. Both are answered by a ScheduleAnswer.

struct ChangeSchedule {
  static constexpr Kind kKind{116};
  static constexpr bool kChanges = true;
  using Answer = Bytes;
  enum class How : std::uint8_t { kSet, kSuspend, kResume, kRemove, kPrune, kRun };
  How how = How::kSet;
  std::string name{};
  wire::ChangeId change{};  // of kRun: the id of what it makes
  Declarer by{};
  ScheduleDefinition definition{};
  std::vector<std::uint64_t> keep{};  // of kPrune: schedule::name_hash(), ascending
  NodeId at{};                        // who answers; zero: any with a store
  WallTime time{};  // of kRun: `$due`. Of others: when the call came, as who answers notes it
  bool repeat = false;
  std::uint64_t handler = 0;  // of kSet, for the advert of the caller's own node; not sent

  void fields(auto& f) {
    f.number(how, static_cast<std::uint64_t>(How::kRun))
        .text(name, limits::kScheduleNameBytes)
        .id(change);
    f.one(by).one(definition).numbers(keep, limits::kSettings, UINT64_MAX).id(at);
    f.time(time).flag(repeat);
  }
};

struct ViewSchedules {
  static constexpr Kind kKind{117};
  using Answer = Bytes;
  std::string name{};
  bool page = false;      // of those behind that name
  bool outdated = false;  // only those that the calling node has to correct: schedule::Redeclarer

  void fields(auto& f) {
    f.text(name, limits::kScheduleNameBytes).flag(page).later(outdated, false);
  }
};

// --- Durable events.

struct Transact {  // all or none
  static constexpr Kind kKind{110};
  static constexpr bool kChanges = true;
  using Answer = Committed;
  bool repeat = false;         // its jobs may have been added before
  Level level = Level::kDisk;  // or, without jobs, kOs
  Bytes items{};               // see event_row.h
  std::uint64_t follows = 0;   // as in AddJobs
  Bytes announced{};           // see NewDurables

  void fields(auto& f) {
    f.flag(repeat).number(level, static_cast<std::uint64_t>(Level::kOs)).payload(items);
    f.later(follows, std::uint64_t{0}).later(announced, Bytes{});
  }
};

// A durable registration. Only a node's own program asks for it.
struct Declare {
  static constexpr Kind kKind{111};
  static constexpr bool kChanges = true;
  using Answer = Nothing;
  std::string name{};
  DurableRecord record{};

  void fields(auto&) {}
};

struct ViewOutbox {
  static constexpr Kind kKind{112};
  using Answer = Bytes;  // an OutboxInfo; with a limit, a RowPage
  std::string destination{};
  RowState state = RowState::kDead;
  std::optional<EventId> id{};
  std::uint64_t after = 0, limit = 0;

  void fields(auto& f) {
    f.text(destination, limits::kTopicBytes).number(state, 2).id(id);
    f.number(after).number(limit, limits::kFindLimit);
  }
};

struct ChangeOutbox {
  static constexpr Kind kKind{113};
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // a number
  enum class How : std::uint8_t {
    kNudge,
    kStart,
    kStop,
    kRelayOnce,
    kPurgeOnce,
    kRetry,
    kDiscard,
    kPause,
    kResume,
    kDrop,
    kRemove
  };
  bool repeat = false;
  How how = How::kNudge;
  std::string destination{};
  std::optional<EventId> id{};

  void fields(auto& f) {
    f.flag(repeat).number(how, static_cast<std::uint64_t>(How::kRemove));
    f.text(destination, limits::kTopicBytes).id(id);
  }
};

// --- What a node sees and has.

struct ListMembers {
  static constexpr Kind kKind{95};
  using Answer = std::vector<Member>;

  template <typename Fields>
  void fields(Fields&) {}
};

struct ListRegistrations {  // of the node itself
  static constexpr Kind kKind{105};
  using Answer = std::vector<RegistrationInfo>;

  template <typename Fields>
  void fields(Fields&) {}
};

// --- Events. Only clients ask for these.

struct Publish {
  static constexpr Kind kKind{96};
  using Answer = Bytes;  // a Published; of a request, a list of RawAnswer
  std::string topic{};
  Bytes params{};  // encoded
  Bytes payload{};
  Millis patience{1000};  // how long it may wait for room
  Bytes headers{};        // encoded, as in EventExtras
  // A request instead, for which `patience` is the time for answers.
  enum class Answers : std::uint8_t { kNone, kFirst, kAll } answers = Answers::kNone;
  bool retain = false;  // the node keeps it as the last one of its topic

  template <typename Fields>
  void fields(Fields& f) {
    f.text(topic, limits::kTopicBytes)
        .bin(params, limits::kParamsBytes)
        .payload(payload)
        .span(patience);
    f.bin(headers, limits::kHeadersBytes).number(answers, 2).flag(retain);
  }
};

// Events come as wire::ClientEventMessage until Unsubscribe, or until nothing was heard of the client for a while.
struct Subscribe {
  static constexpr Kind kKind{97};
  using Answer = Nothing;
  std::uint64_t subscription = 0;  // the client's number
  Wanted wanted{};

  template <typename Fields>
  void fields(Fields& f) {
    WantedFields registration{wanted};
    f.number(subscription).one(registration);
  }
};

struct Unsubscribe {
  static constexpr Kind kKind{98};
  using Answer = Nothing;
  std::uint64_t subscription = 0;

  template <typename Fields>
  void fields(Fields& f) {
    f.number(subscription);
  }
};

// --- Shared records.

struct ChangeSetting {
  static constexpr Kind kKind{124};
  static constexpr bool kChanges = true;
  using Answer = SettingChanged;
  wire::ChangeId change{};  // the same for all repetitions
  std::string name{};
  std::optional<Bytes> value{};  // encoded; nothing: remove it

  template <typename Fields>
  void fields(Fields& f) {
    f.id(change).text(name, limits::kSettingNameBytes).bin(value, limits::kSettingBytes);
  }
};

struct ReadSettings {
  static constexpr Kind kKind{125};
  using Answer = std::vector<Setting>;
  std::string name{};
  bool prefix = false;  // a page of those whose names begin with it
  std::string after{};  // the last name of the page before

  template <typename Fields>
  void fields(Fields& f) {
    f.text(name, limits::kSettingNameBytes).flag(prefix).text(after, limits::kSettingNameBytes);
  }
};

// --- Registrations that a daemon keeps, with an action for each event: see wire/registration_calls.h. A node
// that is no daemon answers these with kForbidden.

struct KeepRegistration {
  static constexpr Kind kKind{140};
  using Answer = Bytes;  // its number, once it is on disk
  wire::RequestId request{};
  wire::RegistrationText text{};

  template <typename Fields>
  void fields(Fields& f) {
    f.id(request).other(text);
  }
};

struct ListKept {
  static constexpr Kind kKind{141};
  using Answer = Bytes;  // a list of KeptRegistration

  template <typename Fields>
  void fields(Fields&) {}
};

struct RemoveKept {
  static constexpr Kind kKind{142};
  using Answer = Bytes;  // empty, once that is on disk
  bool repeat = false;   // it may be gone already
  std::uint64_t number = 0;

  template <typename Fields>
  void fields(Fields& f) {
    f.flag(repeat).number(number);
  }
};

// All of them: who passes calls on, or answers them, sees from here what there is.
using Any = std::variant<Hello, AddJobs, AddPart, GetJob, FindJobs, WaitJob, ChangeJobs,
                         ChangeQueue, ViewQueues, ListMembers, ListRegistrations, Publish,
                         Subscribe, Unsubscribe, ChangeSetting, ReadSettings, KeepRegistration,
                         ListKept, RemoveKept, Transact, Declare, ViewOutbox, ChangeOutbox,
                         MoveQueue, HandOver, ChangeSchedule, ViewSchedules, FindIds>;

// A node of release 0.1 would leave it without an answer; and what its caller is told instead.
bool needs_queues(const Any& call);
Error has_no_queues(const std::string& node, const Any& call);

// kInvalid names the job.
Result<AddJobs> add_of(std::vector<JobSpec> specs);

// What it holds, about.
std::size_t bytes_of(const NewJob& job);
std::size_t bytes_of(const Any& call);
bool changes(const Any& call);
bool adds(const Any& call);  // jobs or durable events

// Appends the message. `repeat`: it was asked before.
void encode(Bytes& out, std::uint64_t number, Any& call, bool repeat, const Cut& cut);
// `in`: behind the number, at the end of which the message ends. Nothing if there is no such kind, a piece of
// the payload was lost, or the message is malformed; then `in` has failed.
std::optional<Any> decode(wire::Reader& in, Kind kind, const Join& join);
bool is_call(Kind kind);

// Calls that may carry a payload take the data lane, and so does a large setting.
wire::Lane lane_of(const Any& call, BytesView message);

}  // namespace headrace::call
