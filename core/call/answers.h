// The answers to calls. Detailed answers use the public info structs, such as JobInfo.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/trust/revocations.h"
#include "headrace/bytes.h"
#include "headrace/durable.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/security.h"
#include "headrace/member.h"
#include "headrace/metric.h"
#include "headrace/published.h"
#include "headrace/queue.h"
#include "headrace/registration.h"
#include "headrace/setting.h"
#include "headrace/time.h"

namespace headrace {

struct Nothing {  // Reports only that the call succeeded.
  template <typename Fields>
  void fields(Fields&) {}
};

// The answer to Hello, which describes the node that a client has reached.
struct Greeting {
  NodeId id{};
  Incarnation incarnation = 0;
  std::string name{};
  std::string cluster{};
  std::string data_endpoint{};  // for calls that carry payloads
  bool has_store = false;
  std::string listen_host{};
  bool lan = false;
  std::string security = "plain";
  std::vector<std::uint32_t> admitted_users{};
  // The node that stores the jobs which are added here. Zero if that is not known yet. A client may
  // repeat an add at another node that names the same owner.
  NodeId owner{};
  // The owner is a replica set, which the node does not reach at present.
  bool owner_away = false;
  std::string owner_name{};  // Empty if the owner is this node.
  bool owner_is_set = false;
  bool outside_set = false;  // The cluster has a replica set, and the owner is a single disk.
  bool set_is_gone = false;  // The owner in call::Hello is dissolving, retired or forgotten.
  bool hands_over = false;   // New jobs may wait until the node's earlier jobs reach the owner.
  // The node's revocations, if call::Hello has named another digest. Otherwise 0 and empty.
  std::uint64_t revocations_digest = 0;
  std::vector<Bytes> revocations{};
  // Only if call::Hello has asked: the node knows no store besides `owner`.
  // Stores that have retired or been forgotten do not count.
  bool has_only_one_owner = false;
  std::uint64_t clock = 0;  // The node's monotonic time in microseconds.

  template <typename Fields>
  void fields(Fields& f) {
    f.id(id).number(incarnation).text(name, limits::kNameBytes).text(cluster, limits::kNameBytes);
    f.text(data_endpoint, limits::kEndpointBytes).flag(has_store);
    f.text(listen_host, limits::kEndpointBytes).flag(lan).text(security, limits::kNameBytes);
    f.numbers(admitted_users, limits::kAllowedUsers + 2,
              UINT32_MAX);  // With its own user and root.
    f.id(owner).flag(owner_away).text(owner_name, limits::kNameBytes).flag(owner_is_set);
    f.flag(outside_set).flag(set_is_gone).flag(hands_over).number(revocations_digest);
    f.bins(revocations, limits::kAllRevocations, trust::kRevocationBytes);
    f.flag(has_only_one_owner).number(clock, std::uint64_t{1} << 60U);
  }
};

struct Added {
  struct Refusal {
    std::size_t index = 0;
    Error why{};

    template <typename Fields>
    void fields(Fields& f) {
      f.number(index).number(why.code).text(why.message, limits::kErrorBytes).number(why.reason);
    }
  };

  std::vector<JobId> ids{};
  Level level = Level::kDisk;
  std::vector<std::size_t> existing{};  // Ascending indexes of jobs whose unique key was taken.
  std::vector<std::size_t> repeats{};   // Ascending indexes of IDs whose jobs existed already.
  std::vector<Refusal> refused{};       // Only in the answer to a joined add.
  // Only between nodes. The answering node has stored the jobs itself, although its advert may still
  // say that it uses this set.
  NodeId left_set{};

  bool existed(std::size_t i) const {
    return std::binary_search(existing.begin(), existing.end(), i);
  }
  bool is_repeat(std::size_t i) const { return std::ranges::binary_search(repeats, i); }
  template <typename Fields>
  void fields(Fields& f) {
    f.number(level, 2).ids(ids, limits::kAddMany);
    // The usual answer ends here.
    const bool is_usual =
        existing.empty() && refused.empty() && left_set.is_zero() && repeats.empty();
    f.later_if(!is_usual, [&] {
      f.numbers(existing, ids.size(), ids.size() - 1).list(refused, ids.size()).id(left_set);
      f.numbers(repeats, ids.size(), ids.size() - 1);
    });
  }
};

// The progress of a queue's move, or of a node's hand-over.
struct Headway {
  std::string awaited{};   // What the operation waits for. Empty when it is done.
  NodeId node{};           // The queue's home node, or the successor node.
  std::uint64_t jobs = 0;  // The number of jobs that have left.
  // The state of the move in question.
  enum class Move : std::uint8_t { kNone, kUnderWay, kUndone } move = Move::kNone;

  void fields(auto& f) {
    f.text(awaited, limits::kErrorBytes).id(node).number(jobs);
    f.number(move, static_cast<std::uint64_t>(Move::kUndone));
  }
};

struct FoundJobs {
  std::vector<JobInfo> jobs{};
  std::uint64_t end = 0;  // Greater than all job numbers of the owner.
  std::uint64_t count = 0;
  bool cut = false;  // Large jobs ended the page before the limit, so there may be more.
  // Greater than the numbers of all jobs that came from another owner and have left again, up to the
  // end of the search.
  std::uint64_t passed_below = 0;
  // Only for a query that names no owner. The queue is a cluster queue that has another home, and
  // whose jobs could match the filter.
  bool has_other_owners = false;
  std::string queue_elsewhere{};

  template <typename Fields>
  void fields(Fields& f) {  // These fields follow the jobs.
    f.number(end).number(count).flag(cut).number(passed_below).flag(has_other_owners);
    f.text(queue_elsewhere, limits::kQueueNameBytes);
  }
};

// Only the part that the call asked for is filled in.
struct QueueView {
  std::vector<QueueInfo> queues{};
  std::vector<QueueConsumer> consumers{};
  std::vector<OwnerInfo> owners{};
  std::vector<std::string> suspended_nodes{};
};

struct ChangedJobs {
  std::uint64_t count = 0;   // Jobs now in the requested state, by this call or an earlier one.
  std::vector<JobId> ids{};  // The IDs of the new jobs that a retry has created.
  std::uint64_t refused = 0;
  Error why{};                        // The reason for the first refusal.
  std::vector<JobId> stored_stops{};  // The workflows whose stops the caller should confirm.
  // From the check of a RetryStep: the earliest run for the copies, and what is true of any job.
  std::uint64_t next_run = 0;
  bool was_stopped = false, has_open_parts = false;
  std::vector<JobId> refused_roots{};  // From RetryParents.

  void add_retries(const ChangedJobs& more) {
    if (refused == 0) why = more.why;
    count += more.count;
    refused += more.refused;
    ids.insert(ids.end(), more.ids.begin(), more.ids.end());
  }
  template <typename Fields>
  void fields(Fields& f) {
    f.number(count).ids(ids, limits::kChangedJobs).number(refused);
    f.number(why.code).text(why.message, limits::kErrorBytes).number(why.reason);
    f.ids(stored_stops, limits::kChangedJobs);
    f.number(next_run).flag(was_stopped).flag(has_open_parts);
    f.ids(refused_roots, limits::kChangedJobs);
  }
};

struct SettingChanged {
  std::uint64_t version = 0;  // Identifies the change, together with `node`.
  NodeId node{};

  template <typename Fields>
  void fields(Fields& f) {
    f.number(version).id(node);
  }
};

// One reply to a request event.
struct RawAnswer {
  NodeId node{};
  Bytes params{};       // encoded
  Bytes payload{};      // If `failed`, the error message.
  bool failed = false;  // The callback failed.

  template <typename Fields>
  void fields(Fields& f) {
    f.id(node)
        .flag(failed)
        .bin(params, limits::kParamsBytes)
        .bin(payload, limits::kEventPayloadBytes);
  }
};

// Bytes is the encoded body of a reply, such as one from the event plane or a daemon.
using Answer = std::variant<Nothing, Greeting, Added, JobInfo, FoundJobs, ChangedJobs, QueueView,
                            std::vector<Member>, std::vector<RegistrationInfo>, SettingChanged,
                            std::vector<Setting>, std::vector<Metric>, Committed, Bytes>;

namespace call {

// The caller's limit and clock, on which the encoding of an answer depends.
struct Terms {
  std::uint64_t result_bytes = limits::kResultInRow;  // The largest job result that is accepted.
  // Ages cross the wire and become times on arrival, so two machines' clocks are never compared.
  WallTime now{};
};

// Encodes the body of a reply. kFull: the answer exceeds the limit in `terms`.
Result<Bytes> to_body(const Answer& answer, const Terms& terms);
Bytes to_body(QueueView view);
// These functions return false for a malformed body.
bool from_body(BytesView body, const Terms& terms, Nothing& answer);
bool from_body(BytesView body, const Terms& terms, Greeting& answer);
bool from_body(BytesView body, const Terms& terms, Added& answer);
bool from_body(BytesView body, const Terms& terms, JobInfo& answer);
bool from_body(BytesView body, const Terms& terms, FoundJobs& answer);
bool from_body(BytesView body, const Terms& terms, ChangedJobs& answer);
bool from_body(BytesView body, const Terms& terms, QueueView& answer);
bool from_body(BytesView body, const Terms& terms, std::vector<Member>& answer);
bool from_body(BytesView body, const Terms& terms, std::vector<RegistrationInfo>& answer);
bool from_body(BytesView body, const Terms& terms, SettingChanged& answer);
bool from_body(BytesView body, const Terms& terms, std::vector<Setting>& answer);
bool from_body(BytesView body, const Terms& terms, std::vector<Metric>& answer);
bool from_body(BytesView body, const Terms& terms, Committed& answer);
bool from_body(BytesView body, const Terms& terms, Bytes& answer);

// The answers of the calls that the event plane serves.
Bytes to_body(const Published& published);
bool from_body(BytesView body, Published& published);
Bytes to_body(const std::vector<RawAnswer>& answers);
bool from_body(BytesView body, std::vector<RawAnswer>& answers);

}  // namespace call
}  // namespace headrace
