#include "core/engine/succession/add_inquiries.h"

namespace headrace {
namespace {

constexpr Millis kReviewInquiriesEvery{200};
constexpr Millis kSilentOwnerWait{20'000};  // Shorter than the default timeout of an add.

void close_question(Turn& turn, job::Inquiry& inquiry) {
  if (--inquiry.open == 0 && inquiry.on_answered) inquiry.on_answered(turn);
}

}  // namespace

void AddInquiries::open(const Now& now) {
  for (const NodeId& owner : where_.asked_owners())
    sources_[owner].asked_until = now.mono + job::kIdKept;
}

// If the record cannot be written, the duty lasts until this node stops.
void AddInquiries::begin(const Now& now, const NodeId& owner) {
  sources_[owner].asked_until = now.mono + job::kIdKept;
  static_cast<void>(where_.set_asked(owner, true));
}

bool AddInquiries::can_answer(const NodeId& owner) const {
  return owner != self_ && !where_.is_retired(owner) && !where_.is_retired(self_) &&
         where_.knows_adds(owner);
}

job::InquiryPtr AddInquiries::inquire(const std::vector<NewJob>& jobs, bool about_ids) {
  const auto has_key = [](const NewJob& job) { return !job.extras->unique.empty(); };
  if (!is_active() || (!about_ids && std::ranges::none_of(jobs, has_key))) return nullptr;
  auto inquiry = std::make_shared<job::Inquiry>();
  std::vector<NodeId> successors;
  for (const auto& [owner, source] : sources_) {
    if (source.asked_until != MonoTime::min() && where_.successor(owner) != self_)
      successors.push_back(owner);
  }
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    const JobExtras& extras = *jobs[i].extras;
    call::FindAdds::Question question{
        about_ids ? jobs[i].id : std::nullopt,
        extras.unique.empty() ? "" : job::UniqueKeys::name_of(jobs[i].topic, extras.unique),
        extras.unique_until == UniqueUntil::kStarted};
    if (jobs[i].step->distance > 0 || (!question.id && question.key.empty())) continue;
    std::set<NodeId> owners = places_.holders_of(question.key, question.id);
    if (is_set_ && owners.empty()) question.id.reset();  // A set keeps the IDs of jobs that leave.
    if (question.id || !question.key.empty()) owners.insert(successors.begin(), successors.end());
    for (const NodeId& owner : owners) sources_[owner].waiting.push_back({inquiry, i, question});
    inquiry->open += owners.size();
    if (!owners.empty() && !question.key.empty() && !question.until_started)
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
    const NodeId asked = where_.successor(owner);
    review(turn, asked, source);
    if (is_set_ && turn.mono >= source.asked_until && can_answer(asked)) prolong(turn, owner);
    // The unique keys follow the jobs if the set's successor hands over too.
    if (where_.heir_version(asked) > where_.heir_version(owner) && turn.mono < source.asked_until) {
      if (const NodeId next = where_.last_heir(asked); !next.is_zero() && next != self_)
        sources_[next].asked_until = source.asked_until;
    }
    const bool is_over = turn.mono >= source.asked_until;
    if (is_over && may_write && where_.set_asked(owner, false))
      source.asked_until = MonoTime::min();
  }
  std::erase_if(sources_, [&](const auto& one) {
    const Source& source = one.second;
    if (source.is_given_up && places_.has_keys()) return false;  // Later adds must not wait again.
    return source.asked_until == MonoTime::min() && source.waiting.empty() && !source.is_asked;
  });
  if (turn.mono < prune_at_) return;
  prune_at_ = turn.mono + kReviewInquiriesEvery;
  std::erase_if(by_key_, [](const auto& one) { return one.second.first.expired(); });
}

void AddInquiries::prolong(const Now& now, const NodeId& owner) {
  Source& source = sources_.at(owner);
  if (source.asked_until <= source.keyless_at) return;
  const MonoTime until = source.asked_until = now.mono + std::chrono::minutes{1};
  const auto then = [this, owner, until](Turn&, const Result<Bytes>& answer) {
    call::FindAdds::Found found;
    if (answer && call::from_bytes(*answer, found) && !found.has_inherited_keys)
      sources_[owner].keyless_at = until;
  };
  ask_(call::FindAdds{where_.successor(owner)}, then);
}

void warn_of_duplicates(Turn& turn, const std::string& node, const char* why) {
  turn.note(LogCode::warning("job.duplicates_possible"),
            "an add may now duplicate the ID or the unique key of a job at node " + node +
                ", because that node " + why);
}

void AddInquiries::review(Turn& turn, const NodeId& owner, Source& source) {
  const bool is_able = can_answer(owner), is_there = where_.is_there(owner);
  const bool has_work = !source.waiting.empty() || !source.sent.empty();
  if (is_able && (!is_there || has_work))
    source.silent_since = std::min(source.silent_since, turn.mono);
  const bool is_overdue =
      source.silent_since != kNever && turn.mono >= source.silent_since + kSilentOwnerWait;
  if (is_able && is_overdue && has_work && !std::exchange(source.is_given_up, true)) {
    warn_of_duplicates(turn, where_.name_of(owner), "has been silent for 20 s");
  }
  if (!is_able || is_overdue) {
    for (const Item& item : std::exchange(source.sent, {})) close_question(turn, *item.inquiry);
    for (const Item& item : std::exchange(source.waiting, {})) close_question(turn, *item.inquiry);
  }
  // A question without jobs finds out whether a silent owner answers again.
  if (!is_able || !is_there || source.silent_since == kNever || turn.mono < source.retry_at) return;
  if (std::exchange(source.is_asked, true)) return;
  call::FindAdds call{owner};
  for (; !source.waiting.empty() && call.jobs.size() < call::FindAdds::kMostJobs;
       source.waiting.pop_front())
    call.jobs.push_back(source.sent.emplace_back(std::move(source.waiting.front())).question);
  ask_(std::move(call), [this, &source](Turn& later, const Result<Bytes>& answer) {
    on_answer(later, source, answer);
  });
}

void AddInquiries::on_answer(Turn& turn, Source& source, const Result<Bytes>& answer) {
  source.is_asked = false;
  const auto sent = std::exchange(source.sent, {});
  call::FindAdds::Found found;
  if (!answer || !call::from_bytes(*answer, found) || found.matches.size() < sent.size()) {
    source.waiting.insert(source.waiting.begin(), sent.begin(), sent.end());
    source.retry_at = turn.mono + kReviewInquiriesEvery;
    return;
  }
  source.silent_since = kNever;
  source.is_given_up = false;
  review_at_ = {};
  for (std::size_t i = 0; i < sent.size(); ++i) {
    const auto& match = found.matches[i];
    auto& known = sent[i].inquiry->matches[sent[i].job];
    if (match.has_id || (match.key_holder && !known.has_id)) known = match;
    close_question(turn, *sent[i].inquiry);
  }
}

}  // namespace headrace
