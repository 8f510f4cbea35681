// The search for a job by its ID, at one owner after the other.
#include <algorithm>

#include "core/base/reason.h"
#include "core/base/timers/calls.h"
#include "core/context/node_advert.h"
#include "core/router/call_router.h"
#include "core/router/lookup_hint.h"

namespace headrace {
namespace {

// Within this time of its start or of a hint, a node has heard of all owners.
constexpr Millis kMeetsAll{2000};
constexpr Millis kClaimsFoundWithin{30'000};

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

void CallRouter::take_hint(PendingCalls::Entry& call, BytesView body) {
  LookupHint hint;
  if (!call::from_bytes(body, hint)) return;
  if (hint.jobs_travel) note_that_jobs_travel();
  call.offline.insert(hint.offline.begin(), hint.offline.end());
  call.retired.insert(hint.retired.begin(), hint.retired.end());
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
    for (const NodeId& owner : call.offline) add_if_unknown(owner);
    std::erase_if(left, [&](const OwnerInfo& one) {
      return one.away && (call.retired.contains(one.id) || has_successor(node_.membership, one.id));
    });
  }
  // A replica set must give results while one of its hosts is offline.
  if (call.claimant) {
    std::erase_if(left, [&](const OwnerInfo& one) {
      const OwnerRole& role = node_.owners.role(one.id);
      return (one.away || call.silent.contains(one.id)) && !role.uses.is_zero() && role.handed_over;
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
  const OwnerInfo* unknown = nullptr;  // An owner that has not denied the job.
  bool meets_soon = false;
  for (const auto& owner : left) {
    if (call.silent.contains(owner.id)) unknown = &owner;
    if (call.searched->contains(owner.id)) continue;
    if (!owner.away) return forward(ticket, std::move(*call.question), owner.id);
    unknown = &owner;
    meets_soon |= call.unmet.contains(owner.id) && turn_.mono < call.met_by;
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
  const bool may_be_met = node_.jobs_travel && unknown != nullptr;
  meets_soon |= turn_.mono - node_.opened < kMeetsAll &&
                (may_be_met || (store_ == nullptr && !node_.membership.ready()));
  if (meets_soon || (may_be_met && call.waits)) {
    call.seeks_anew = true;
    return pending_calls_.ask_at(ticket,
                                 turn_.mono + (meets_soon ? kMeetsAll / 40 : timers::kRepeatEvery));
  }
  if (unknown == nullptr) return close_call(ticket, fail(not_found));
  const bool is_owner = !node_.jobs_travel && has_made(unknown->id, job);
  close_call(ticket, fail(Code::kUnreachable,
                          "node " + unknown->name +
                              (is_owner ? ", the owner of" : ", which may have") + " job " +
                              job.hex() + (unknown->away ? ", is offline" : ", does not answer")));
}

// --- An owner knows only its own IDs, so a tenant can give a job the ID of a job at another owner.
// The caller's node therefore searches on when it finds a job whose ID a tenant has chosen.

// Returns false if `job` may answer the call at once.
bool CallRouter::weigh_claim(Ticket ticket, const JobInfo& job, const After& after) {
  PendingCalls::Entry* call = pending_calls_.find(ticket);
  if (call == nullptr || call->caller.kind == Caller::Kind::kNode) return false;
  if (call->claimant) {
    if (job.added < call->claimant->added) *call->claimant = job;
    call->question = std::make_unique<call::Any>(
        call::GetJob{.id = job.id, .payload = call->claimant->payload.has_value()});
    if (!call->searched) call->searched.emplace();  // See serve_here().
    call->searched->insert({job.owner, call->asked_of});
    call->silent.erase(job.owner);
    seek_on(ticket, {Code::kNotFound, {}});
    return true;
  }
  const std::string_view credential = call->caller.kind == Caller::Kind::kProgram
                                          ? node_.config.credential
                                          : credential_of(call->caller.identity);
  if (credential == job.credential) return false;
  if (!std::exchange(call->awaits_claims, true)) seek_claims(ticket, job, after);
  return true;
}

void CallRouter::seek_claims(Ticket ticket, const JobInfo& job, const After& after) {
  const auto best = std::make_shared<JobInfo>(job);
  const auto answer_with = [this, ticket, after](const JobInfo& found) {
    PendingCalls::Entry* call = pending_calls_.find(ticket);
    if (call == nullptr) return;
    call->awaits_claims = false;
    if (call->waits && !is_terminal(found.state) && authorize_job(call->caller, found))
      return follow_job(ticket, found.id, found.owner);
    answer_call(ticket, found, after);
  };
  const bool waits = pending_calls_.at(ticket).waits.has_value();
  pending_calls_.ask_at(ticket, kNever);
  const Ticket number = pending_calls_.open({}, turn_.mono + kClaimsFoundWithin);
  PendingCalls::Entry& search = pending_calls_.at(number);
  search.claimant = best;
  search.then = [=](const Answer& found) { answer_with(std::get<JobInfo>(found)); };
  // Without the answer of each owner, the job can be inspected and stopped, but gives no result.
  search.failed = [=, this](const Error& why) {
    if (why.code == Code::kNotFound || (!waits && best->state != JobState::kSucceeded))
      return answer_with(*best);
    close_call(ticket, fail("a credential with topic limits has chosen the job's ID, so the other "
                            "owners must confirm that they have no job with that ID: ",
                            why));
  };
  search.question =
      std::make_unique<call::Any>(call::GetJob{.id = job.id, .payload = job.payload.has_value()});
  search.searched.emplace();
  // Only a transfer brings two jobs with one ID to the same owner.
  if (!node_.jobs_travel) search.searched->insert(job.owner);
  seek_on(number, {Code::kNotFound, {}});
}

}  // namespace headrace
