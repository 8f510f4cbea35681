// How a Connection with several endpoints chooses a node, and moves to another one.
#include <algorithm>
#include <utility>

#include "nodes/client/connection.h"
#include "nodes/threads/interrupt.h"

namespace headrace::client {
namespace {

constexpr Millis kNodeIsSilent{2000};  // Without any frame after a hello.
constexpr Millis kSearchAgain{250};
constexpr Millis kNodeIsCutOff{4000};  // From its replica set. That is longer than a failover.
constexpr Millis kLookForSetAtLeastEvery{30'000};
constexpr Millis kChangesFinishWithin{1000};

// Whether the call concerns the state of the node that got it, rather than an owner's jobs.
bool stays_at_its_node(const call::Any& call) {
  if (call::action_of(call) == call::Action::kManageDaemon) return true;
  if (std::holds_alternative<call::ChangeOutbox>(call)) return true;
  return call::changes(call) &&
         std::visit([](const auto& which) { return which.kServer == call::Server::kNode; }, call);
}

}  // namespace

// The first search, before there is a thread.
Result<void> Connection::greet_any() {
  begin_search();
  for (;;) {
    if (auto found = search_->take()) {
      search_.reset();
      if (!*found) return fail(found->error());
      move_to(std::move(**found));
      first_ = hello_;
      return online_ ? Result<void>() : fail(malformed_answer());
    }
    if (runtime::interrupted()) return fail(Code::kUnreachable, "the wait was interrupted");
    static_cast<void>(channel_.recv(runtime::kInterruptLook));
  }
}

// When a search is due. With mutex_ held.
Steady::time_point Connection::next_search() const {
  constexpr auto kNotDue = Steady::time_point::max();
  if (leaving_for_) return leave_by_;
  if (online_) {
    auto due = unheard_since_ ? *unheard_since_ + kNodeIsSilent : kNotDue;
    if (!pending_.empty()) {
      due = std::min(due, is_refused() ? Steady::time_point{} : stalls_.due());
      if (owner_away_since_) due = std::min(due, *owner_away_since_ + kNodeIsCutOff);
    }
    if (fit_ == OwnerRule::Fit::kAllowed && hello_.outside_set)
      due = std::min(due, look_for_set_at_);
    return std::max(due, search_again_at_);
  }
  if (pending_.empty() && subscriptions_.empty()) return kNotDue;
  const bool is_first_dial = dialing_.on_demand && hello_.id.is_zero();
  return is_first_dial && has_unsent() ? Steady::time_point{} : search_again_at_;
}

// A silent node stays in use until another node has answered, because it may only be slow.
void Connection::keep_a_node() {
  if (leaving_for_) return leave_when_quiet();
  if (!search_) {
    const auto now = Steady::now();
    const std::lock_guard lock(mutex_);
    stalls_.stop_old_timers(now);
    if (!closing_ && next_search() <= now) begin_search();
    return;
  }
  const bool is_best = fit_ == OwnerRule::Fit::kPreferred || (!is_refused() && !hello_.outside_set);
  const bool works = online_ && !unheard_since_ && !owner_away_since_;
  if (is_best && works && Steady::now() < stalls_.due()) return search_.reset();
  auto found = search_->take();
  if (!found) return;
  const auto ended = std::move(search_);  // Its threads are joined after the calls have left.
  search_again_at_ = Steady::now() + kSearchAgain;
  const bool answers =
      online_ && (!unheard_since_ || Steady::now() < *unheard_since_ + kNodeIsSilent);
  if (answers) return weigh_other_node(std::move(*found));
  if (*found) return move_to(std::move(**found));
  // A search that began while the node was only silent has not tried that node.
  if (!search_is_complete_) return;
  if (found->error().code == Code::kForbidden) return on_refused(found->error());
  // A client that has never had a node probably has wrong endpoints. Any other client waits for its
  // nodes to return.
  if (hello_.id.is_zero()) return end_unsent(found->error(), calls_before_search_);
  const std::lock_guard lock(mutex_);
  for (auto& [number, pending] : pending_) pending.wait_cause = found->error().message;
}

// The node in use answers hellos. The client leaves it only for a better owner, or for a node that
// may reach the same owner while calls stall here.
void Connection::weigh_other_node(Result<NodeSearch::Found> found) {
  const auto now = Steady::now();
  look_for_set_at_ = now + look_for_set_every_;
  look_for_set_every_ = std::min(2 * look_for_set_every_, kLookForSetAtLeastEvery);
  if (found && rule_.fit(found->greeting) > fit_) {
    if (is_refused()) return move_to(std::move(*found));
    leave_by_ = now + kChangesFinishWithin;
    {
      const std::lock_guard lock(mutex_);
      leaving_for_ = std::move(*found);
    }
    return leave_when_quiet();
  }
  const bool is_stuck = owner_away_since_ || stalls_.due() <= now;
  if (is_stuck && found && found->greeting.owner == hello_.owner && !found->greeting.owner_away)
    return move_to(std::move(*found));
  stalls_.stop_timers();
  if (owner_away_since_) owner_away_since_ = now - kNodeIsCutOff + kRepeat;
  if (!is_refused()) return;
  search_again_at_ = now + kRepeat;
  Ended ended;
  {
    const std::lock_guard lock(mutex_);
    if (rule_.is_hopeless(hello_)) end_held(calls_before_search_, ended);
  }
  finish(ended);
}

// Nothing has failed, so the move must not leave the outcome of a call unknown. If calls stay open,
// the client tries again after its next search.
void Connection::leave_when_quiet() {
  std::unique_lock lock(mutex_);
  const bool is_quiet = std::ranges::none_of(pending_, [](const auto& one) {
    const Request& request = one.second.request;
    return one.second.sent && (call::changes(request.call) || !request.repeatable());
  });
  if (online_ && !is_quiet && Steady::now() < leave_by_) return;
  auto found = *std::exchange(leaving_for_, std::nullopt);
  if (online_ && !is_quiet) return send_adds();
  online_ = false;
  lock.unlock();
  move_to(std::move(found));
}

// The node that has just failed comes last, or not at all while it is connected.
void Connection::begin_search() {
  auto nodes = dialing_.nodes;
  if (!hello_.id.is_zero()) {
    std::erase(nodes, node());
    if (!online_) nodes.push_back(node());
  }
  // The first node that answers may be cut off too, so each of the others gets its chance.
  if (online_ && (owner_away_since_ || stalls_.due() <= Steady::now()) && !nodes.empty())
    std::rotate(nodes.begin(), nodes.begin() + std::ptrdiff_t(++rotations_ % nodes.size()),
                nodes.end());
  search_is_complete_ = !online_;
  calls_before_search_ = last_call_;
  const auto& cluster = hello_.id.is_zero() ? dialing_.cluster : hello_.cluster;
  search_ = std::make_unique<NodeSearch>(
      NodeSearch::Plan{std::move(nodes), security_, cluster, user_, dialing_.timeout, rule_},
      [this] { channel_.wake(); });
}

void Connection::move_to(NodeSearch::Found found) {
  Ended ended;
  {
    const std::lock_guard lock(mutex_);
    online_ = false;
    const auto why = "the node at " + node().text() + " does not answer any more";
    end_sent([](const Pending& pending) { return !pending.request.repeatable(); }, why, ended);
    if (found.greeting.id != hello_.id) {
      end_sent([](const Pending& pending) { return stays_at_its_node(pending.request.call); }, why,
               ended);
    }
    for (auto& [number, pending] : pending_) pending.wait_cause.clear();
    at_before_ = at_;
    at_ = static_cast<std::size_t>(std::ranges::find(dialing_.nodes, found.node) -
                                   dialing_.nodes.begin());
    hello_at_ = Steady::now();
  }
  const Channel previous = channel_.exchange(std::move(found.channel));
  blobs_.clear();
  unheard_since_.reset();
  finish(ended);
  on_hello(found.greeting);
  at_before_ = at_;
  if (!online_) channel_.exchange(nullptr);
  flush();
}

// `hello` comes from another node than before. With mutex_ held.
void Connection::end_changes_for_other_owners(const Greeting& hello, Ended& ended) {
  const auto why = at_before_ == at_ ? "another node has taken over " + node().text()
                                     : "the node at " + dialing_.nodes[at_before_].text() +
                                           " does not answer any more, and the node at " +
                                           node().text() + " stores its jobs elsewhere";
  if (rule_.fit(hello) == OwnerRule::Fit::kRefused) {
    // These calls are not repeated at this node, so they can wait for a node with their owner.
    for (auto& [number, pending] : pending_)
      pending.parked = pending.sent && needs_owner(pending.request.call);
  }
  // Another owner knows nothing of what was sent, so a repeat could have its effect twice.
  end_sent(
      [&](const Pending& pending) {
        const call::Any& call = pending.request.call;
        const bool same_owner = !hello.owner.is_zero() && pending.owner == hello.owner;
        return call::changes(call) && !pending.parked && (!same_owner || stays_at_its_node(call));
      },
      why, ended);
}

// The node in use has answered another hello. With mutex_ held.
void Connection::follow_owner(const Greeting& hello) {
  if (!hello.owner_away) {
    owner_away_since_.reset();
  } else {
    owner_away_since_ = owner_away_since_.value_or(Steady::now());
    stalls_.stop_timers();  // The cause is known, and may be a failover.
  }
  const NodeId& owner = hello.owner;
  if (std::exchange(hello_, hello).owner == owner) return;
  // A node that knew no owner has held its calls back. Calls that another owner may have got keep
  // that owner.
  for (auto& [number, pending] : pending_) {
    if (pending.sent && !pending.parked && pending.owner.is_zero()) pending.owner = owner;
  }
}

// After each greeting of the node in use. With mutex_ held.
void Connection::judge_node(Ended& ended) {
  const bool was_refused = is_refused();
  fit_ = rule_.fit(hello_);
  rule_.follow(hello_);
  if (!hello_.outside_set) look_for_set_every_ = kRepeat;
  if (is_refused()) {
    if (!has_fallbacks() && rule_.is_hopeless(hello_)) end_held(last_call_, ended);
    return;
  }
  if (!was_refused) return;
  end_sent([this](const Pending& one) { return one.parked && one.owner != hello_.owner; },
           "the client has lost its node, and node " + hello_.name + " stores its jobs elsewhere",
           ended);
  for (auto& [number, pending] : pending_) pending.parked = false;
  adds_.start_over();
}

// Fails the held calls up to `last`, none of which has been sent. With mutex_ held.
void Connection::end_held(std::uint64_t last, Ended& ended) {
  for (auto at = pending_.begin(); at != pending_.end();) {
    const auto here = at++;
    if (here->first > last || !is_held(here->second)) continue;
    ended.emplace_back(remove(here).request.done,
                       Error{Code::kUnreachable, rule_.why_refused(hello_)});
  }
}

// `pending` has had no answer for at least a second. With mutex_ held.
void Connection::watch_for_stall(Steady::time_point now, const Pending& pending) {
  const bool is_forwarded = !hello_.owner.is_zero() && hello_.owner != hello_.id;
  if (!online_ || !is_forwarded || !pending.sent || pending.pauses || is_held(pending)) return;
  // Through another node, these adds would overtake the earlier jobs. Release 0.3 says so in words.
  const bool hands_over =
      hello_.hands_over || pending.wait_cause.find("hand its earlier jobs") != std::string::npos;
  if (hands_over && call::adds(pending.request.call)) return;
  stalls_.on_unanswered(now, pending.request.call, pending.bytes);
}

}  // namespace headrace::client
