// Calls about jobs. calls.h explains what a call type declares.
#pragma once

#include <cstdint>
#include <vector>

#include "core/call/action.h"
#include "core/call/add_label.h"
#include "core/call/answers.h"
#include "core/call/fields.h"
#include "core/call/job/job_query.h"
#include "core/call/job/new_job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

struct AddJobs {  // Stores all jobs or none, unless `joined`.
  static constexpr Kind kKind{91};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kAddJobs;
  static constexpr bool kChanges = true;
  using Answer = Added;
  bool repeat = false;  // The jobs may have been added before.
  std::vector<NewJob> jobs{};
  // The calling node subscribes to `$sys.job`, which its advert may not show yet.
  bool hears = false;
  std::uint64_t follows = 0;  // the caller's previous unanswered add: see add_order.h
  bool joined = false;        // Each job is an add of its own: see joined_adds.h.
  AddLabel label{};

  template <typename Fields>
  void fields(Fields& f) {
    f.flag(repeat)
        .list(jobs, limits::kAddMany)
        .later(hears, false)
        .later(follows, std::uint64_t{0})
        .later(joined, false);
    label.append_to(f);
  }
};

// One part of an add that is too large for one message. All parts have the same call number.
struct AddPart {
  static constexpr Kind kKind{106};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kAddJobs;
  static constexpr bool kChanges = true;
  // The number of jobs that the owner has received. The full number means that the jobs are added.
  // An Added then follows if some of the jobs existed already.
  using Answer = Bytes;
  bool look_up = false;     // The jobs may have been added before.
  std::uint64_t first = 0;  // The index of this part's first job in the whole add.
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
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kGetJob;
  using Answer = JobInfo;
  JobId id{};
  std::uint64_t result_bytes = limits::kResultBytes;  // The caller's limit for a result.
  bool payload = false;

  template <typename Fields>
  void fields(Fields& f) {
    f.id(id).number(result_bytes).flag(payload);
  }
};

struct FindJobs {
  static constexpr Kind kKind{93};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kRead;
  using Answer = FoundJobs;
  JobFilter filter{};
  JobQuery query{};

  NodeId addressee() const { return query.owner; }
  template <typename Fields>
  void fields(Fields& f) {
    f.number(filter.state, static_cast<std::uint64_t>(kLastJobState))
        .text(filter.topic, limits::kTopicBytes);
    f.number(filter.limit).flag(filter.newest);
    f.number(query.detail, static_cast<std::uint64_t>(JobQuery::Detail::kCount));
    f.id(query.owner).number(query.above).number(query.below);
    f.numbers(filter.states, limits::kFilterStates, static_cast<std::uint64_t>(kLastJobState));
    f.text(filter.queue, limits::kQueueNameBytes).text(filter.where, limits::kSelectorBytes);
    f.text(filter.key, limits::kJobKeyBytes)
        .text(filter.tag, limits::kNameBytes)
        .text(filter.id_part, 2 * sizeof(JobId));
    f.time(filter.since).time(filter.until).number(filter.min_attempts).number(filter.max_attempts);
    unsigned retried = filter.retried ? 1U + unsigned{*filter.retried} : 0U;
    f.number(retried, 2).text(filter.worker, limits::kNameBytes);
    if (retried != 0) filter.retried = retried == 2;
    f.ids(query.workers, limits::kMembers + 1);
    f.texts(query.queues, limits::kSettings, limits::kQueueNameBytes).flag(query.other_queues);
    f.bin(filter.credential, limits::kFrameBytes).bin(filter.tenant, limits::kFrameBytes);
    f.flag(query.without_tenant).flag(query.only_open_parents).flag(query.only_roots);
  }
};

// Answered when the job finishes, or after the timeout `patience`. The caller then asks again.
struct WaitJob {
  static constexpr Kind kKind{94};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kGetJob;
  using Answer = JobInfo;
  JobId id{};
  Millis patience{1000};
  std::uint64_t result_bytes = limits::kResultBytes;  // The caller's limit for a result.

  template <typename Fields>
  void fields(Fields& f) {
    f.id(id).span(patience).number(result_bytes);
  }
};

// Every change is idempotent.
struct ChangeJobs {
  static constexpr Kind kKind{107};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kManage;
  static constexpr bool kChanges = true;
  using Answer = ChangedJobs;
  enum class How : std::uint8_t { kStop, kDrop, kDropWaiting, kErase, kRetry, kAmend };
  NodeId owner{};
  How how = How::kStop;
  std::vector<std::uint64_t> numbers{};
  std::optional<std::uint64_t> kill_after{};  // With kStop: see StopOptions. In milliseconds.
  // With kAmend: see JobChange.
  std::optional<std::uint8_t> priority{};
  bool run_now = false;

  NodeId addressee() const { return owner; }
  template <typename Fields>
  void fields(Fields& f) {
    f.id(owner)
        .number(how, static_cast<std::uint64_t>(How::kAmend))
        .numbers(numbers, limits::kChangedJobs, UINT64_MAX);
    f.later_if(kill_after.has_value(), [&] { f.number_or_nil(kill_after); });
    later_priority(f, priority);
    f.later(run_now, false);
  }
};

}  // namespace headrace::call
