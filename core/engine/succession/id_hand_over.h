// IdHandOver: gives the successor of a retiring store the IDs of the store's finished jobs, so that
// a repeated add runs no job again. An unfinished job takes its own ID along.
//
// One pass follows the job numbers, and waits at each unfinished job. Sending an ID twice does no
// harm, so nothing is stored about the pass. Owned by JobTransfer. One thread.
#pragma once

#include "core/engine/owner_calls.h"
#include "core/engine/placement_table.h"
#include "core/job/owner/job_owner.h"

namespace headrace {

class IdHandOver final {
 public:
  IdHandOver(job::JobOwner& owner, const OwnerCalls& calls) : owner_(owner), calls_(calls) {
    reset();
  }

  // Call at each step of the hand-over. Returns true while the successor has all IDs. A host of a
  // new replica set passes `with_unfinished`, because its running jobs stay.
  bool advance(Turn& turn, const NodeId& successor, bool with_unfinished = false) {
    if (pass_->successor != successor) pass_ = std::make_shared<Pass>(Pass{successor});
    if (pass_->next >= owner_.next_number()) return true;
    if (turn.mono < pass_->ready_at) return false;
    pass_->ready_at = kNever;
    owner_.known_adds().list(
        turn, pass_->next, successor, with_unfinished,
        [this, pass = pass_](Turn& later, const Result<Page>& page) {
          if (!page) return pass->put_off(later, page.error());
          // A crash must not undo a job whose ID the successor has.
          later.when(later.visible(), [this, pass, page](Turn& next) { send(next, pass, *page); });
        });
    return false;
  }
  void reset() { pass_ = std::make_shared<Pass>(); }
  // Whether the pass is working through a long history.
  bool is_behind() const { return pass_->is_behind; }
  std::uint64_t full_pages() const { return pass_->full_pages; }
  std::string trouble() const { return pass_->trouble; }  // Empty, or ": " and the last error.
  // The hashes of the IDs that the pass has left out.
  const std::set<std::uint32_t>& unfinished() const { return pass_->unfinished; }

 private:
  using Page = job::KnownAdds::Page;
  struct Pass {
    NodeId successor{};
    std::uint64_t next = 0, full_pages = 0;
    bool is_behind = false;
    MonoTime ready_at{};  // kNever while a page is being read or sent.
    std::string trouble{};
    std::set<std::uint32_t> unfinished{};

    void put_off(const Now& now, const Error& why) {
      trouble = ": " + why.message;
      ready_at = now.mono + Millis{1000};
    }
  };

  void send(Turn& turn, const std::shared_ptr<Pass>& pass, const Page& page) {
    pass->is_behind = page.has_more;
    for (const auto hash : page.unfinished) {
      if (pass->unfinished.size() < StayingIds::kMost) pass->unfinished.insert(hash);
    }
    const auto end = [pass, next = page.next](Turn& later, const Result<Answer>& answer) {
      if (!answer) return pass->put_off(later, answer.error());
      pass->ready_at = {};
      pass->trouble.clear();
      pass->next = next;
      if (pass->is_behind) ++pass->full_pages;
    };
    if (page.ids.empty()) return end(turn, Answer{});
    calls_.ask(call::KeepIds{pass->successor, page.ids}, end);
  }

  job::JobOwner& owner_;
  const OwnerCalls calls_;
  std::shared_ptr<Pass> pass_;  // A late answer changes only the pass that has asked.
};

}  // namespace headrace
