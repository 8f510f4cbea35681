#include "core/engine/succession/add_inquiries.h"

#include "core/base/timers/owners.h"

namespace headrace {
namespace {

constexpr Millis kReviewInquiriesEvery{200};

void close_question(Turn& turn, job::Inquiry& inquiry) {
  if (--inquiry.open == 0 && inquiry.on_answered) inquiry.on_answered(turn);
}

}  // namespace

void AddInquiries::open(const Now& now) {
  for (const AskedOwner& asked : where_.asked_owners()) {
    sources_[asked.owner] = {
        .asked_until = now.mono + (asked.has_own_jobs ? Millis{} : job::kIdKept),
        .has_own_jobs = asked.has_own_jobs,
        .heir_version = asked.heir_version};
  }
}

// If the record cannot be written, the duty lasts until this node stops.
void AddInquiries::begin(const Now& now, const NodeId& owner) {
  sources_[owner].asked_until = now.mono + job::kIdKept;
  sources_[owner].has_own_jobs = false;
  static_cast<void>(where_.set_asked({owner}, true));
}

// The duty lasts only by prolong().
void AddInquiries::ask_about_own_keys(const Now& now, const NodeId& successor,
                                      std::uint64_t heir_version) {
  Source& source = sources_[successor];
  // The running duty covers more, and must not be cut short.
  const bool is_running = source.asked_until != MonoTime::min();
  if (is_running && !source.has_own_jobs) return;
  // Earlier keys may have moved on to the successor's heir, but a lost heir must not delay each run.
  const bool follows_heir = is_running && where_.is_there(where_.last_heir(successor));
  source.heir_version = follows_heir ? std::min(source.heir_version, heir_version) : heir_version;
  source.asked_until = now.mono;
  source.keyless_at = MonoTime::min();
  source.has_own_jobs = true;
  static_cast<void>(where_.set_asked({successor, true, source.heir_version}, true));
}

bool AddInquiries::can_answer(const NodeId& owner) const {
  return owner != self_ && !where_.is_retired(owner) && !where_.is_retired(self_);
}

// An offline heir is left out, because the record may be older than this node's hand-over.
std::vector<NodeId> AddInquiries::heirs_with_keys(const NodeId& owner) const {
  std::vector<NodeId> heirs;
  for (const AskedOwner& heir : where_.asked_owners(where_.successor(owner))) {
    if (heir.has_own_jobs && heir.owner != self_ && where_.is_there(heir.owner))
      heirs.push_back(heir.owner);
  }
  return heirs;
}

void AddInquiries::warn_of_offline_heirs(Turn& turn, const NodeId& owner, Source& source) {
  const NodeId asked = where_.successor(owner);
  for (const AskedOwner& heir : where_.asked_owners(asked)) {
    // The answer of `asked` names its last heir, and the add then waits for that heir.
    const bool is_left_out = heir.has_own_jobs && heir.owner != where_.last_heir(asked) &&
                             can_answer(heir.owner) && !where_.is_there(heir.owner);
    if (is_left_out && !std::exchange(source.has_warned_of_heir, true))
      warn_of_duplicates(turn, where_.name_of(heir.owner), "is offline");
  }
}

std::map<NodeId, AddInquiries::Item> AddInquiries::questions_about(
    const call::FindAdds::Question& question) const {
  std::map<NodeId, Item> items;
  const bool has_key = !question.key.empty();
  for (const OwingHosts::Host& host : owing_.all()) {
    if (has_key || where_.is_there(host.id)) items[host.id] = {{}, 0, question, !has_key};
  }
  for (const NodeId& owner : owing_.asked_owners()) items[owner] = {{}, 0, question};
  const auto holders = places_.holders_of(question.key, question.id);
  for (const NodeId& owner : holders) items[owner] = {{}, 0, question};
  for (const auto& [owner, source] : sources_) {
    if (source.asked_until == MonoTime::min() || where_.successor(owner) == self_) continue;
    // An owner keeps the IDs of the jobs that leave.
    const bool knows_id = (is_set_ || source.has_own_jobs) && holders.empty();
    if (has_key || !knows_id) items.try_emplace(owner, Item{{}, 0, question});
    if (!has_key || !source.has_own_jobs) continue;
    for (const NodeId& heir : heirs_with_keys(owner))
      items.try_emplace(heir, Item{{}, 0, question});
  }
  return items;
}

job::InquiryPtr AddInquiries::inquire(const std::vector<NewJob>& jobs, bool about_ids) {
  const auto has_key = [](const NewJob& job) { return !job.extras->unique.empty(); };
  if (!is_active() || (!about_ids && std::ranges::none_of(jobs, has_key))) return nullptr;
  auto inquiry = std::make_shared<job::Inquiry>();
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    const JobExtras& extras = *jobs[i].extras;
    const call::FindAdds::Question question{
        about_ids ? jobs[i].id : std::nullopt,
        extras.unique.empty() ? "" : job::UniqueKeys::name_of(jobs[i].topic, extras.unique),
        extras.unique_until == UniqueUntil::kStarted};
    // The parts of a workflow share the fate of their root, so only the root is asked about.
    if (jobs[i].step->distance > 0 || (!question.id && question.key.empty())) continue;
    auto items = questions_about(question);
    for (auto& [owner, item] : items) {
      item.inquiry = inquiry;
      item.job = i;
      sources_[owner].waiting.push_back(std::move(item));
    }
    inquiry->open += items.size();
    if (!items.empty() && !question.key.empty() && !question.until_started)
      by_key_.emplace(question.key, std::pair(inquiry, i));
  }
  if (inquiry->open == 0) return nullptr;
  review_at_ = {};
  return inquiry;
}

// The other owner may have answered before the job has arrived there.
void AddInquiries::on_moved_away(const job::Job& job) {
  if (job.extras->unique.empty()) return;
  auto [at, end] = by_key_.equal_range(job::UniqueKeys::name_of(job.topic, job.extras->unique));
  for (; at != end; ++at) {
    if (const auto inquiry = at->second.first.lock())
      inquiry->matches[at->second.second].key_holder = job.id;
  }
}

void AddInquiries::advance(Turn& turn, bool may_write) {
  if (sources_.empty() && by_key_.empty()) return void(review_at_ = kNever);
  if (review_at_ != kNever && turn.mono < review_at_) return;
  review_at_ = turn.mono + kReviewInquiriesEvery;
  for (auto& [owner, source] : sources_) {
    const auto has_key = [](const Item& item) { return !item.question.key.empty(); };
    if (source.has_own_jobs && std::ranges::any_of(source.waiting, has_key))
      warn_of_offline_heirs(turn, owner, source);
    review(turn, owner, source);
    if (source.asked_until != MonoTime::min()) follow_duty(turn, owner, source, may_write);
  }
  std::erase_if(sources_, [&](const auto& one) {
    const Source& source = one.second;
    if (source.is_given_up && has_other_duties()) return false;  // Later adds must not wait again.
    return source.asked_until == MonoTime::min() && source.waiting.empty() &&
           !source.calls.is_open();
  });
  if (turn.mono < prune_at_) return;
  prune_at_ = turn.mono + kReviewInquiriesEvery;
  std::erase_if(by_key_, [](const auto& one) { return one.second.first.expired(); });
}

// The unique keys follow the jobs if the successor hands over too.
bool AddInquiries::follows(const NodeId& asked, const Source& source, const NodeId& heir,
                           std::uint64_t heir_version) const {
  return !heir.is_zero() && heir != self_ &&
         heir_version > (source.has_own_jobs ? source.heir_version : where_.heir_version(asked));
}

// The keys that `owner` no longer has may be at its heirs. The record of the last hand-over arrives
// first. Its version becomes the new limit, so that a circle of heirs ends.
void AddInquiries::pass_duty_on(Turn& turn, const NodeId& owner, Source& source) {
  warn_of_offline_heirs(turn, owner, source);
  const NodeId asked = where_.successor(owner), last = where_.last_heir(asked);
  const auto version = where_.heir_version(asked);
  auto heirs = heirs_with_keys(owner);
  if (follows(owner, source, last, version)) heirs.push_back(last);
  for (const NodeId& heir : heirs)
    ask_about_own_keys(turn, heir, std::max(version, source.heir_version));
}

void AddInquiries::follow_duty(Turn& turn, const NodeId& owner, Source& source, bool may_write) {
  const NodeId asked = where_.successor(owner);
  // A script that hands over at each run must not wait for a lost successor at each run.
  if (source.has_own_jobs && source.is_given_up) source.keyless_at = source.asked_until = turn.mono;
  if ((is_set_ || source.has_own_jobs) && turn.mono >= source.asked_until && can_answer(asked))
    prolong(turn, owner);
  const NodeId next = where_.last_heir(asked);
  if (turn.mono < source.asked_until && !source.has_own_jobs &&
      follows(owner, source, next, where_.heir_version(asked)))
    sources_[next].asked_until = source.asked_until;
  if (turn.mono < source.asked_until || !may_write) return;
  if (source.has_own_jobs) pass_duty_on(turn, owner, source);
  if (where_.set_asked({owner}, false)) source.asked_until = MonoTime::min();
}

void AddInquiries::prolong(const Now& now, const NodeId& owner) {
  Source& source = sources_.at(owner);
  if (source.asked_until <= source.keyless_at) return;
  const MonoTime until = source.asked_until = now.mono + std::chrono::minutes{1};
  const auto then = [this, owner, until](Turn& later, const auto& found) {
    const auto asked = sources_.find(owner);
    // More keys may have left since the question, so an outdated answer must not end the duty.
    if (asked == sources_.end() || asked->second.asked_until != until) return;
    if (!found) {
      asked->second.asked_until = later.mono + kReviewInquiriesEvery;
    } else if (!found->has_inherited_keys) {
      asked->second.keyless_at = asked->second.asked_until = later.mono;
      review_at_ = {};
    }
  };
  calls_.ask<call::FindAdds::Found>(call::FindAdds{where_.successor(owner)}, then);
}

void AddInquiries::review(Turn& turn, const NodeId& asked, Source& source) {
  const NodeId owner = where_.successor(asked);
  const bool is_able = can_answer(owner), is_there = where_.is_there(owner);
  if (!is_there) {
    // The adds of the other questions go on when the owner is back or has been given up.
    source.waiting.insert(source.waiting.begin(), source.sent.begin(), source.sent.end());
    source.sent.clear();
    for (Item& item : std::exchange(source.waiting, {}))
      item.needs_online_owner ? close_question(turn, *item.inquiry)
                              : source.waiting.push_back(std::move(item));
  }
  const bool has_work = !source.waiting.empty() || !source.sent.empty();
  if (is_able && (!is_there || has_work)) source.calls.need_answer(turn.mono);
  const MonoTime silent_since = source.calls.silent_since();
  const bool is_overdue = turn.mono - timers::kSilentOwnerWait >= silent_since;
  if (is_able && is_overdue && has_work && !std::exchange(source.is_given_up, true)) {
    warn_of_duplicates(turn, where_.name_of(owner), "has been silent for 20 s");
  }
  // The adds would otherwise fail at their timeout, for an answer that may never come.
  if (!is_able || is_overdue) {
    for (const Item& item : std::exchange(source.sent, {})) close_question(turn, *item.inquiry);
    for (const Item& item : std::exchange(source.waiting, {})) close_question(turn, *item.inquiry);
  }
  // A question without jobs finds out whether a silent owner answers again.
  if (!is_able || !is_there || silent_since == kNever || turn.mono < source.calls.due()) return;
  // A host that has not declared its work may still take jobs itself.
  const OwingHosts::Host* host = owing_.find(owner);
  if (host != nullptr && !host->has_declared) return;
  call::FindAdds call{owner};
  for (; !source.waiting.empty() && call.jobs.size() < call::FindAdds::kMostJobs;
       source.waiting.pop_front())
    call.jobs.push_back(source.sent.emplace_back(std::move(source.waiting.front())).question);
  calls_.ask<call::FindAdds::Found>(source.calls, std::move(call),
                                    [this, asked, &source](Turn& later, const auto& found) {
                                      on_answer(later, asked, source, found);
                                    });
}

void AddInquiries::on_answer(Turn& turn, const NodeId& asked, Source& source,
                             const Result<call::FindAdds::Found>& found) {
  auto sent = std::exchange(source.sent, {});
  if (!found) {
    source.waiting.insert(source.waiting.begin(), sent.begin(), sent.end());
    return source.calls.pause_until(turn.mono + kReviewInquiriesEvery);
  }
  source.is_given_up = false;
  review_at_ = {};
  // A key that has left is at the heir by now, but may not have been there at an earlier question.
  const bool asks_heir = follows(asked, source, found->heir, found->heir_version);
  for (std::size_t i = 0; i < sent.size(); ++i) {
    const auto& match = found->matches[i];
    auto& known = sent[i].inquiry->matches[sent[i].job];
    if (match.has_id || (match.key_holder && !known.has_id)) known = match;
    if (asks_heir && !sent[i].question.key.empty() && !known.key_holder &&
        sent[i].followed.emplace(asked, found->heir_version).second) {
      sources_[found->heir].waiting.push_back(sent[i]);
    } else {
      close_question(turn, *sent[i].inquiry);
    }
  }
}

}  // namespace headrace
