// AddInquiries: asks another owner about the ID and the unique key of a new job, while the jobs of a
// replica set are at two owners.
//
// - A set that is being dissolved, and each store that has used the set, ask the set's successor.
//   A shared record carries this duty across a restart. The duty ends after kIdKept. After a
//   failed dissolution, the set goes on until its jobs at the successor have released their keys.
// - A set asks a new host about the keys and the IDs of the jobs that still run at that host.
//
// A copy of a key would be released too late, and an add after the job's end would be dropped as a
// duplicate. An answer is always right, because it describes a moment during the add.
//
// If an owner is silent for 20 s, the adds go on with a warning. Owned by JobTransfer. One
// thread. The references must outlive this object.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "core/engine/succession/id_hand_over.h"
#include "core/engine/succession/remote_places.h"

namespace headrace {

void warn_of_duplicates(Turn& turn, const std::string& node, const char* why);

class AddInquiries final {
 public:
  AddInquiries(NodeId self, bool is_set, PlacementTable& where, const RemotePlaces& places,
               AskOwner ask)
      : self_(self), is_set_(is_set), where_(where), places_(places), ask_(std::move(ask)) {}

  void open(const Now& now);
  // From now on, adds ask `owner` or its successor.
  void begin(const Now& now, const NodeId& owner);
  bool is_active() const { return !sources_.empty() || places_.has_keys(); }
  // Implements job::JobAdmission::Inquire.
  job::InquiryPtr inquire(const std::vector<NewJob>& jobs, bool about_ids);
  // Call before a job releases its unique key because another owner has accepted the job.
  void on_moved_away(const job::Job& job);
  // Call in each turn, before the owner dispatches.
  void advance(Turn& turn, bool may_write);
  void reconsider() { review_at_ = {}; }
  MonoTime next_timer() const { return review_at_; }

 private:
  struct Item {
    job::InquiryPtr inquiry;
    std::size_t job = 0;
    call::FindAdds::Question question;
  };
  struct Source {
    MonoTime asked_until = MonoTime::min();  // Afterwards, only a hold causes questions.
    std::deque<Item> waiting{};
    std::vector<Item> sent{};
    bool is_asked = false, is_given_up = false;
    MonoTime silent_since = kNever, retry_at{};
    MonoTime keyless_at{};  // The `asked_until` at which the owner has had no keys of this set.
  };

  bool can_answer(const NodeId& owner) const;
  void prolong(const Now& now, const NodeId& owner);
  void review(Turn& turn, const NodeId& owner, Source& source);
  void on_answer(Turn& turn, Source& source, const Result<Bytes>& answer);

  const NodeId self_;
  const bool is_set_;
  PlacementTable& where_;
  const RemotePlaces& places_;
  const AskOwner ask_;
  std::map<NodeId, Source> sources_;  // An entry stays while its question is open.
  // The new jobs that have a unique key and are not admitted yet, by that key.
  std::multimap<std::string, std::pair<std::weak_ptr<job::Inquiry>, std::size_t>> by_key_;
  MonoTime review_at_ = kNever, prune_at_{};
};

}  // namespace headrace
