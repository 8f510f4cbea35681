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
  if (online_) {
    auto due = unheard_since_ ? *unheard_since_ + kNodeIsSilent : kNotDue;
    if (owner_away_since_ && !pending_.empty())
      due = std::min(due, *owner_away_since_ + kNodeIsCutOff);
    return std::max(due, search_again_at_);
  }
  if (pending_.empty() && subscriptions_.empty()) return kNotDue;
  const bool is_first_dial = dialing_.on_demand && hello_.id.is_zero();
  return is_first_dial && has_unsent() ? Steady::time_point{} : search_again_at_;
}

// A silent node stays in use until another node has answered, because it may only be slow. A
// node that is cut off from its replica set stays in use until another node reaches that set.
void Connection::keep_a_node() {
  if (!search_) {
    const auto now = Steady::now();
    const std::lock_guard lock(mutex_);
    if (!closing_ && next_search() <= now) begin_search();
    return;
  }
  if (online_ && !unheard_since_ && !owner_away_since_) return search_.reset();
  auto found = search_->take();
  if (!found) return;
  const auto ended = std::move(search_);  // Its threads are joined after the calls have left.
  search_again_at_ = Steady::now() + kSearchAgain;
  const bool answers =
      online_ && (!unheard_since_ || Steady::now() < *unheard_since_ + kNodeIsSilent);
  if (answers) {
    const bool helps =
        *found && (*found)->greeting.owner == hello_.owner && !(*found)->greeting.owner_away;
    if (helps) return move_to(std::move(**found));
    if (owner_away_since_) owner_away_since_ = Steady::now() - kNodeIsCutOff + kRepeat;
    return;
  }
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

// The node that has just failed comes last, or not at all while it is connected.
void Connection::begin_search() {
  auto nodes = dialing_.nodes;
  if (!hello_.id.is_zero()) {
    std::erase(nodes, node());
    if (!online_) nodes.push_back(node());
  }
  // The first node that answers may be cut off too, so each of the others gets its chance.
  if (online_ && owner_away_since_ && !nodes.empty())
    std::rotate(nodes.begin(), nodes.begin() + std::ptrdiff_t(++rotations_ % nodes.size()),
                nodes.end());
  search_is_complete_ = !online_;
  calls_before_search_ = last_call_;
  const auto& cluster = hello_.id.is_zero() ? dialing_.cluster : hello_.cluster;
  search_ = std::make_unique<NodeSearch>(
      NodeSearch::Plan{std::move(nodes), security_, cluster, user_, dialing_.timeout},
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
  // Another owner knows nothing of what was sent, so a repeat could have its effect twice.
  end_sent(
      [&](const Pending& pending) {
        const call::Any& call = pending.request.call;
        const bool same_owner = !hello.owner.is_zero() && pending.owner == hello.owner;
        return call::changes(call) && (!same_owner || stays_at_its_node(call));
      },
      why, ended);
}

// The node in use has answered another hello. With mutex_ held.
void Connection::follow_owner(const Greeting& hello) {
  if (!hello.owner_away) {
    owner_away_since_.reset();
  } else if (!owner_away_since_) {
    owner_away_since_ = Steady::now();
  }
  const NodeId& owner = hello.owner;
  if (std::exchange(hello_.owner, owner) == owner) return;
  // A node that knew no owner has held its calls back. Calls that another owner may have got keep
  // that owner.
  for (auto& [number, pending] : pending_) {
    if (pending.sent && pending.owner.is_zero()) pending.owner = owner;
  }
}

}  // namespace headrace::client
