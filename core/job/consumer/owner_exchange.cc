#include "core/job/consumer/owner_exchange.h"

#include "core/base/backoff.h"
#include "core/flow/period.h"
#include "core/job/consumer/job_intake.h"
#include "core/wire/blob.h"
#include "headrace/limits/messages.h"

namespace headrace::job {
namespace {

// A completion is rarely lost, and the window keeps its lease meanwhile, so repeats can be slow.
constexpr Millis kFirstRepeat{500};
constexpr unsigned kLastRepeat = 10;          // The longest pause, as a multiple of the first.
constexpr std::size_t kControlResult = 4096;  // Larger results travel on the data lane.
constexpr unsigned kRepeatsUntilBlocked = 4;  // 7.5 s, and more for a result of several megabytes.
// The owner acknowledges a result only after it has stored the result.
constexpr std::size_t kSlowDisk = 4 << 20;  // Bytes per second.

// A handler may have kept the job (RunningJob::hold), so its contents are left to it.
std::shared_ptr<HeldJob> without_contents(std::shared_ptr<HeldJob> held) {
  const HeldJob& job = *held;
  if (job.params.size() + job.payload.size() <= sizeof job) return held;
  auto rest = std::make_shared<HeldJob>();
  rest->from = job.from;
  rest->life = job.life;
  rest->item = job.item;
  rest->token = job.token;
  rest->number = job.number;
  rest->id = job.id;
  rest->attempt = job.attempt;
  rest->deliveries = job.deliveries;
  if (job.terms) rest->terms.edit().lease = job.terms->lease;
  return rest;
}

Backoff pauses_for(std::size_t large) {
  const Millis first = kFirstRepeat + Millis{large * 1000 / kSlowDisk};
  return {first, first * kLastRepeat};
}

}  // namespace

void hand_back(Turn& turn, const std::vector<std::shared_ptr<HeldJob>>& jobs, bool started) {
  std::map<NodeId, wire::JobHandBack> by_owner;
  for (const auto& job : jobs) by_owner[job->from.node].jobs.push_back({job->number, job->token});
  for (auto& [node, back] : by_owner) {
    back.started = started;
    hand_back(turn, node, back);
  }
}

void hand_back(Turn& turn, const NodeId& to, const wire::JobHandBack& back) {
  Bytes message;
  encode(message, back);
  turn.send(to, wire::Lane::kControl, std::move(message));
}

bool OwnerExchange::hear(const NodeId& from, Incarnation life) {
  Owner& owner = owners_[from];
  ++owner.messages;
  if (owner.life == 0) owner.life = life;
  return owner.life < life;
}

void OwnerExchange::on_incarnation(const NodeId& node, Incarnation life) {
  const auto at = owners_.find(node);
  if (at == owners_.end() || at->second.life >= life) return;
  Owner& owner = at->second;
  // Even an empty list is sent. It tells the owner that none of its jobs runs here.
  owner.claims_due = true;
  owner.claims_at = MonoTime::min();
  owner.life = life;
  // A large result that was on its way is lost, and its next repeat would come late.
  for (auto& [token, done] : completions_) {
    if (done.job->from.node != node) continue;
    done.sent = {};
    if (done.blob == 0 || done.repeat == kNever) continue;
    done.repeat = next_repeat_ = MonoTime{};
    done.pause = pauses_for(done.result.size()).first;
  }
}

void OwnerExchange::forget(const NodeId& node) {
  std::erase_if(completions_, [&](const auto& one) { return one.second.job->from.node == node; });
  owners_.erase(node);
}

void OwnerExchange::complete(Turn& turn, EndedRun run, wire::JobDone& done, Bytes&& result) {
  Completion completion{{run.consumer, without_contents(std::move(run.job)), run.overdue}};
  if (result.size() > limits::kResultInRow) {
    done.result = {};
    done.blob = completion.blob = turn.next_blob();
    completion.result = std::move(result);
  }
  completion.pause = pauses_for(completion.result.size()).first;
  completion.message.reserve(56 + done.result.size());
  encode(completion.message, done);
  if (completion.blob == 0 || !sends_large(completion.job->from.node)) send(turn, completion);
  completions_.emplace(done.token, std::move(completion));
}

auto OwnerExchange::acknowledge(Turn& turn, const wire::Token& token) -> std::optional<EndedRun> {
  const auto entry = completions_.extract(token);
  if (!entry) return std::nullopt;
  Completion& done = entry.mapped();
  const NodeId& owner = done.job->from.node;
  if (done.lane() == wire::Lane::kData && contains(owner)) owners_.at(owner).data_blocked = false;
  if (done.blob != 0) send_next_large(turn, owner);
  return EndedRun{done.consumer, std::move(done.job), done.overdue};
}

bool OwnerExchange::awaits_only(const std::set<NodeId>& nodes) const {
  const auto is_listed = [&](const auto& one) { return nodes.contains(one.second.job->from.node); };
  return std::ranges::all_of(completions_, is_listed);
}

wire::Lane OwnerExchange::Completion::lane() const {
  return blob != 0 || message.size() > kControlResult ? wire::Lane::kData : wire::Lane::kControl;
}

void OwnerExchange::send(Turn& turn, Completion& completion) {
  const auto& owner = completion.job->from.node;
  const auto lane = completion.lane();
  wire::cut_blob(completion.blob, completion.result, limits::kChunkBytes,
                 [&](Bytes piece) { receipts_.send(turn, owner, lane, std::move(piece)); });
  completion.sent = receipts_.send(turn, owner, lane, completion.message);
  // The timer of a repeat that had to wait is already running.
  if (!std::exchange(completion.is_due, false)) set_timer(turn.mono, completion);
}

void OwnerExchange::repeat(Turn& turn, Completion& completion) {
  if (receipts_.may_repeat(turn, completion.job->from.node, completion.lane(), completion.sent))
    return send(turn, completion);
  completion.is_due = true;
  next_repeat_ = std::min(next_repeat_, turn.mono + Receipts::kAskAgain);
}

void OwnerExchange::set_timer(MonoTime now, Completion& completion) {
  completion.repeat = now + completion.pause;
  completion.pause = pauses_for(completion.result.size()).after(completion.pause);
  next_repeat_ = std::min(next_repeat_, completion.repeat);
}

// An owner gets one large result at a time. Several could push each other out of a slow link.
bool OwnerExchange::sends_large(const NodeId& to) const {
  return std::any_of(completions_.begin(), completions_.end(), [&](const auto& entry) {
    const Completion& completion = entry.second;
    return completion.blob != 0 && completion.repeat != kNever && completion.job->from.node == to;
  });
}

void OwnerExchange::send_next_large(Turn& turn, const NodeId& to) {
  if (sends_large(to)) return;
  Completion* next = nullptr;
  for (auto& [token, completion] : completions_) {
    if (completion.blob == 0 || completion.job->from.node != to) continue;
    if (next == nullptr || completion.blob < next->blob) next = &completion;
  }
  if (next != nullptr) send(turn, *next);
}

void OwnerExchange::repeat_completions(Turn& turn) {
  next_repeat_ = kNever;
  std::vector<Completion*> due;
  for (auto& [token, completion] : completions_) {
    if (completion.is_due || completion.repeat <= turn.mono) due.push_back(&completion);
    if (completion.repeat > turn.mono) next_repeat_ = std::min(next_repeat_, completion.repeat);
  }
  std::sort(due.begin(), due.end(), [](auto* a, auto* b) { return a->job->token < b->job->token; });
  for (Completion* completion : due) {
    if (completion->repeat <= turn.mono) {
      if (completion->lane() == wire::Lane::kData) check_data_lane(turn, *completion);
      set_timer(turn.mono, *completion);
      completion->is_due = true;
    }
    repeat(turn, *completion);
  }
  for (const auto& [node, owner] : owners_) {
    if (owner.claims_due)
      next_repeat_ = std::min(next_repeat_, std::max(owner.claims_at, turn.mono));
  }
}

// An owner that is offline or paused sends nothing, so its data port is not blamed.
void OwnerExchange::check_data_lane(Turn& turn, Completion& completion) {
  const auto at = owners_.find(completion.job->from.node);
  if (at == owners_.end()) return;
  Owner& owner = at->second;
  const bool spoke = std::exchange(completion.owner_messages, owner.messages) != owner.messages;
  const bool is_only_slow = completion.is_due && receipts_.advances(turn.mono, at->first);
  completion.ignored = spoke && !is_only_slow ? completion.ignored + 1 : 0;
  if (completion.ignored < kRepeatsUntilBlocked || std::exchange(owner.data_blocked, true)) return;
  const Contact contact = find_contact_ ? find_contact_(at->first) : Contact{at->first.hex()};
  const bool has_arrived =
      !completion.is_due ||
      !receipts_.is_in_transit(turn.mono, at->first, wire::Lane::kData, completion.sent);
  if (has_arrived) {
    return turn.note(LogCode::warning("job.result_undelivered"),
                     "node " + contact.name + " has not stored the result of job " +
                         completion.job->id.hex() +
                         " yet, so this worker keeps it; check whether that node's disk is full or "
                         "overloaded");
  }
  turn.note(LogCode::warning("job.result_undelivered"),
            "node " + contact.name + " answers, but has not acknowledged the result of job " +
                completion.job->id.hex() + ", which was sent to its data port at " +
                contact.data_endpoint +
                "; open this port in the firewall, or check whether the network or that node's "
                "disk is overloaded");
}

bool OwnerExchange::has_claims_due(MonoTime now) const {
  const auto is_due = [&](const Owner& one) { return one.claims_due && one.claims_at <= now; };
  return std::ranges::any_of(owners_, [&](const auto& entry) { return is_due(entry.second); });
}

// Adds the completed jobs to `jobs`, and keeps those from earlier incarnations of the owner.
OwnerExchange::Jobs OwnerExchange::jobs_to_claim(const NodeId& node, Jobs jobs) const {
  const Incarnation life = owners_.at(node).life;
  for (const auto& [token, completion] : completions_) jobs.push_back(completion.job.get());
  std::erase_if(jobs, [&](const auto* job) { return job->from.node != node || job->life >= life; });
  return jobs;
}

void OwnerExchange::send_claims(Turn& turn, const Jobs& running) {
  for (auto& [node, owner] : owners_) {
    if (!owner.claims_due || owner.claims_at > turn.mono) continue;
    std::vector<wire::JobClaim> claims;
    Millis again = 10 * kWindowPeriod;
    for (const HeldJob* job : jobs_to_claim(node, running)) {
      claims.push_back({job->number, job->token});
      again = std::clamp<Millis>(job->terms->lease / 4, kWindowPeriod, again);
    }
    for (const auto& part : wire::in_messages(std::move(claims))) {
      Bytes message;
      encode(message, part);
      turn.send(node, wire::Lane::kControl, std::move(message));
    }
    owner.claims_at = turn.mono + again;
    next_repeat_ = std::min(next_repeat_, owner.claims_at);
  }
}

}  // namespace headrace::job
