// AddInquiries: asks another owner about the ID and the unique key of a new job, while a hand-over
// has put jobs at two owners.
//
// - A set that is being dissolved, and each store that has used the set, ask the set's successor.
//   A shared record carries this duty across a restart. The duty ends after kIdKept. After a
//   failed dissolution, the set goes on until its jobs at the successor have released their keys.
// - A node that has handed jobs over asks its successor, until those jobs have released their keys.
//   If the successor hands over too, the node also asks the successor's heirs.
// - A set asks the hosts that owe it work, and the owners that these hosts had to ask. Later, the
//   set asks a host only about the keys and the IDs of the jobs that still run at that host.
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

#include "core/engine/owner_calls.h"
#include "core/engine/succession/remote_places.h"

namespace headrace {

class AddInquiries final {
 public:
  AddInquiries(NodeId self, bool is_set, PlacementTable& where, const RemotePlaces& places,
               const OwingHosts& owing, const OwnerCalls& calls)
      : self_(self),
        is_set_(is_set),
        where_(where),
        places_(places),
        owing_(owing),
        calls_(calls) {}

  void open(const Now& now);
  // From now on, adds ask `owner` or its successor.
  void begin(const Now& now, const NodeId& owner);
  // This node has handed over jobs that hold unique keys.
  void on_keys_handed_over(const Now& now, const NodeId& successor) {
    ask_about_own_keys(now, successor, where_.heir_version(self_));
  }
  bool is_active() const { return !sources_.empty() || has_other_duties(); }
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
    bool needs_online_owner = false;  // The add does not wait for an owner that is offline.
    // The heir records that have led here. Heirs can name each other in a circle.
    std::set<std::pair<NodeId, std::uint64_t>> followed{};
  };
  struct Source {
    MonoTime asked_until = MonoTime::min();  // Afterwards, only a hold causes questions.
    std::deque<Item> waiting{};
    std::vector<Item> sent{};
    bool has_own_jobs = false;  // See AskedOwner for these two.
    std::uint64_t heir_version = 0;
    CallSeries calls{};
    bool is_given_up = false;
    bool has_warned_of_heir = false;
    MonoTime keyless_at{};  // The `asked_until` at which the owner has had no keys of this node.
  };

  bool has_other_duties() const {
    return places_.has_keys() || !owing_.all().empty() || !owing_.asked_owners().empty();
  }
  std::map<NodeId, Item> questions_about(const call::FindAdds::Question& question) const;
  void ask_about_own_keys(const Now& now, const NodeId& successor, std::uint64_t heir_version);
  std::vector<NodeId> heirs_with_keys(const NodeId& owner) const;
  void warn_of_offline_heirs(Turn& turn, const NodeId& owner, Source& source);
  void pass_duty_on(Turn& turn, const NodeId& owner, Source& source);
  void follow_duty(Turn& turn, const NodeId& owner, Source& source, bool may_write);
  bool can_answer(const NodeId& owner) const;
  void prolong(const Now& now, const NodeId& owner);
  bool follows(const NodeId& asked, const Source& source, const NodeId& heir,
               std::uint64_t heir_version) const;
  void review(Turn& turn, const NodeId& asked, Source& source);
  void on_answer(Turn& turn, const NodeId& asked, Source& source,
                 const Result<call::FindAdds::Found>& found);

  const NodeId self_;
  const bool is_set_;
  PlacementTable& where_;
  const RemotePlaces& places_;
  const OwingHosts& owing_;
  const OwnerCalls calls_;
  std::map<NodeId, Source> sources_;  // An entry stays while its question is open.
  // The new jobs that have a unique key and are not admitted yet, by that key.
  std::multimap<std::string, std::pair<std::weak_ptr<job::Inquiry>, std::size_t>> by_key_;
  MonoTime review_at_ = kNever, prune_at_{};
};

}  // namespace headrace
