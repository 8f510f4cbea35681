// The search for a job by its ID, at one owner after the other.
#include <algorithm>

#include "core/base/utf8.h"
#include "core/context/node_advert.h"
#include "core/router/call_router.h"
#include "core/router/lookup_hint.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

// Within this time of its start or of a hint, a node has heard of all owners.
constexpr Millis kMeetsAll{2000};

// A node without a store has no shared records. Only adverts tell it which owners have retired.
bool has_successor(const Membership& members, const NodeId& owner) {
  return std::ranges::any_of(members.members(), [&](const auto& member) {
    if (!member.live() || !member.about().has_store) return false;
    const auto advert = decode_advert(members.advert(member.id()));
    return advert && std::ranges::count(advert->succeeds, owner) > 0;
  });
}

}  // namespace

std::vector<OwnerInfo> CallRouter::owners() const {
  std::map<NodeId, OwnerInfo> all;
  for (const auto& member : node_.membership.members()) {
    if (member.about().has_store)
      all[member.id()] = {member.id(), member.about().name,
                          !member.live() && member.id() != node_.config.id};
  }
  if (store_ != nullptr) store_->describe_owners(all);
  std::vector<OwnerInfo> rows;
  rows.reserve(all.size());
  for (auto& [id, owner] : all) rows.push_back(std::move(owner));
  return rows;
}

// For a node without a store.
void CallRouter::seek(Ticket ticket, call::Any question) {
  const JobId job = job_of(question);
  pending_calls_.at(ticket).searched.emplace();
  const auto& members = node_.membership.members();
  const auto maker = std::find_if(members.begin(), members.end(),
                                  [&](const auto& one) { return has_made(one.id(), job); });
  const auto own = routing_.choice().choose();  // comes first: a caller may have given it any id
  const bool other = maker != members.end() && maker->live() && maker->about().has_store && own &&
                     !node_.is_live(*own);
  forward(ticket, std::move(question), other ? maker->id() : NodeId{});
}

void CallRouter::seek_elsewhere(Ticket ticket, call::Any question, const Error& not_found) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  call.question = std::make_unique<call::Any>(std::move(question));
  call.searched.emplace().insert(node_.config.id);
  seek_on(ticket, not_found);
}

void CallRouter::follow_job(Ticket ticket, const JobId& job, const NodeId& owner) {
  pending_calls_.at(ticket).searched.emplace();
  forward(ticket, call::WaitJob{job}, owner);
}

// Releases 0.1 and 0.2 send no hint.
void CallRouter::take_hint(PendingCalls::Entry& call, BytesView body) {
  LookupHint hint;
  if (!call::from_bytes(body, hint)) return;
  if (hint.jobs_travel) note_that_jobs_travel();
  for (const NodeId& owner : hint.owners) {
    if (owner == node_.config.id || node_.is_live(owner)) continue;
    call.unmet.insert(owner);
    call.met_by = std::min(call.met_by, turn_.mono + kMeetsAll);
  }
}

void CallRouter::note_that_jobs_travel() {
  if (!std::exchange(node_.jobs_travel, true) && store_ != nullptr) node_.renew_advert();
}

// The owner that made the job's ID comes first.
std::vector<OwnerInfo> CallRouter::owners_to_search(const PendingCalls::Entry& call) const {
  const JobId job = job_of(*call.question);
  auto left = owners();
  const auto add_if_unknown = [&](const NodeId& owner) {
    if (std::ranges::find(left, owner, &OwnerInfo::id) == left.end())
      left.push_back({owner, owner.hex(), true});
  };
  if (store_ == nullptr && !call.went_to.is_zero()) add_if_unknown(call.went_to);
  for (const NodeId& owner : call.unmet) add_if_unknown(owner);
  if (store_ == nullptr) {
    std::erase_if(left, [&](const OwnerInfo& one) {
      return one.away && has_successor(node_.membership, one.id);
    });
  }
  const auto others = std::stable_partition(
      left.begin(), left.end(), [&](const OwnerInfo& one) { return has_made(one.id, job); });
  if (others != left.begin() && !node_.jobs_travel) left.erase(others, left.end());
  return left;
}

// Asks the next owner, or waits for one, or ends the call.
void CallRouter::seek_on(Ticket ticket, const Error& not_found) {
  PendingCalls::Entry& call = pending_calls_.at(ticket);
  const JobId job = job_of(*call.question);
  const auto left = owners_to_search(call);
  for (const auto& owner : left) call.listed.insert(owner.id);
  // A set, or the owner of a node with a store, has most jobs and is asked first. If it is away,
  // the call waits for it after all other owners have been asked.
  const NodeId own = routing_.choice().chosen().value_or(NodeId{});
  const bool asks_own = !own.is_zero() && (store_ != nullptr || node_.owners.is_set(own)) &&
                        !call.searched->contains(own);
  if (asks_own && node_.is_live(own)) return forward(ticket, std::move(*call.question));
  std::string away;
  const OwnerInfo* likely = nullptr;
  bool meets_soon = false;
  for (const auto& owner : left) {
    if (call.searched->contains(owner.id)) continue;
    if (!owner.away) return forward(ticket, std::move(*call.question), owner.id);
    if (node_.jobs_travel || has_made(owner.id, job)) likely = &owner;
    meets_soon |= call.unmet.contains(owner.id) && turn_.mono < call.met_by;
    away += (away.empty() ? "; it may be stored at an owner that is offline: " : ", ") + owner.name;
  }
  if ((asks_own && routing_.is_undissolved_set(own)) ||
      (store_ != nullptr && routing_.choice().awaits_name()))
    return forward(ticket, std::move(*call.question));
  for (const auto& owner : left) {
    if (owner.away && !call.searched->contains(owner.id) && routing_.is_undissolved_set(owner.id) &&
        (node_.jobs_travel || has_made(owner.id, job)))
      return forward(ticket, std::move(*call.question), owner.id);
  }
  // The job may have left an owner for another that was asked earlier in this round. The search
  // therefore ends only with a round in which no owner has denied the job for the first time.
  // An owner that has retired during the search has passed its jobs on, which counts as a denial.
  for (const NodeId& owner : call.listed) {
    if (std::ranges::find(left, owner, &OwnerInfo::id) == left.end()) call.searched->insert(owner);
  }
  if (node_.jobs_travel && !std::ranges::includes(call.denied, *call.searched)) {
    call.denied.merge(*call.searched);
    call.searched->clear();
    return seek_on(ticket, not_found);
  }
  // A node that has just started has not met all. And one that waits outlasts the absence of a home or an heir.
  const bool may_be_met = node_.jobs_travel && likely != nullptr;
  meets_soon |= turn_.mono - node_.opened < kMeetsAll &&
                (may_be_met || (store_ == nullptr && !node_.membership.ready()));
  if (meets_soon || (may_be_met && call.waits)) {
    call.seeks_anew = true;
    return pending_calls_.ask_at(ticket, turn_.mono + (meets_soon ? kMeetsAll / 40 : kAskAgain));
  }
  if (likely == nullptr)
    return close_call(
        ticket, fail(Code::kNotFound, fit_text(not_found.message + away, limits::kErrorBytes)));
  close_call(ticket, fail(Code::kUnreachable,
                          "node " + likely->name +
                              (node_.jobs_travel ? ", which may have" : ", the owner of") +
                              " job " + job.hex() + ", is offline"));
}

}  // namespace headrace
