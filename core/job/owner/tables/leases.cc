#include "core/job/owner/tables/leases.h"

namespace headrace::job {

void Leases::renew(const Now& now, Window& window) {
  window.heard = now.mono;
  window.silent = false;
  window.sender.on_heard();
  window.reach.on_heard();
  dispatcher_.changed(window);
}

void Leases::renew(const Now& now, ActiveJob& active) {
  if (active.window != nullptr) return renew(now, *active.window);
  active.heard = now.mono;
  set_deadline(*active.job, now.mono + active.job->extended->lease);
}

void Leases::postpone(Nanos duration) {
  for (auto& [key, window] : dispatcher_.all()) window.heard += duration;
  for (auto& [key, until] : deadlines_) until += duration;
}

void Leases::set_deadline(const Job& job, MonoTime until) {
  deadlines_[{job.dispatch->consumer, job.number}] = until;
  check_by(until);
}

void Leases::extend_deadline(const Job& job, MonoTime at_least) {
  auto& until = deadlines_.at({job.dispatch->consumer, job.number});
  until = std::max(until, at_least);
}

std::vector<std::uint64_t> Leases::detached() const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [key, until] : deadlines_) numbers.push_back(key.second);
  return numbers;
}

std::vector<std::uint64_t> Leases::detached_at(const NodeId& node) const {
  std::vector<std::uint64_t> numbers;
  auto at = deadlines_.lower_bound({node, 0});
  for (; at != deadlines_.end() && at->first.first == node; ++at)
    numbers.push_back(at->first.second);
  return numbers;
}

std::vector<std::uint64_t> Leases::check_deadlines(const Now& now) {
  std::vector<std::uint64_t> expired;
  for (const auto& [key, until] : deadlines_)
    until <= now.mono ? expired.push_back(key.second) : check_by(until);
  return expired;
}

void Leases::forget_lapsed(const NodeId& node, Incarnation below) {
  std::erase_if(lapsed_, [&](const auto& entry) {
    const Dispatch& lapsed = entry.second->extended->lapsed;
    return lapsed.consumer == node && lapsed.consumer_incarnation < below;
  });
}

std::vector<wire::JobClaim> Leases::lapsed_at(const NodeId& node) const {
  std::vector<wire::JobClaim> claims;
  for (const auto& [number, job] : lapsed_) {
    const Dispatch& lapsed = job->extended->lapsed;
    if (lapsed.consumer == node) claims.push_back({number, lapsed.token});
  }
  return claims;
}

JobPtr Leases::take_lapsed(const NodeId& node, const wire::JobClaim& claim) {
  const auto at = lapsed_.find(claim.job_number);
  if (at == lapsed_.end()) return nullptr;
  const Dispatch& lapsed = at->second->extended->lapsed;
  if (lapsed.token != claim.token || lapsed.consumer != node) return nullptr;
  return std::move(lapsed_.extract(at).mapped());
}

}  // namespace headrace::job
