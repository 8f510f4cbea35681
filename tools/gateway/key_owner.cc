#include "tools/gateway/key_owner.h"

#include "nodes/client/endpoint_list.h"
#include "nodes/threads/clock.h"
#include "tools/gateway/stream.h"

namespace headrace::gateway {
namespace {

std::vector<transport::Endpoint> nodes_with_any_owner(const ClientOptions& link) {
  auto nodes = client::endpoints_of(link);
  if (!nodes || nodes->size() == 1 || !link.owner.empty()) return {};
  return std::move(*nodes);
}

Result<Greeting> greet(const Client& client, call::Hello hello, Millis timeout) {
  return ask(*client::connection_of(client), std::move(hello), runtime::fixed_deadline(timeout));
}

std::string name_of_owner(const Greeting& node) {
  if (node.owner == node.id) return node.name;
  return node.owner_name.empty() ? node.owner.hex() : node.owner_name;
}

tl::unexpected<Error> keys_are_out_of_reach(const std::string& why) {
  return fail(Code::kUnreachable,
              "the request has an Idempotency-Key, and another store could run it twice: " + why);
}

}  // namespace

KeyOwner::KeyOwner(ClientOptions link, ClientPtr usual, Background& background, Log log)
    : link_(std::move(link)),
      usual_(std::move(usual)),
      background_(background),
      log_(std::move(log)),
      nodes_(nodes_with_any_owner(link_)) {}

ClientPtr KeyOwner::known_client() const {
  if (nodes_.empty()) return usual_;
  const std::lock_guard lock(mutex_);
  return client_ && *reach_ == Reach::kReached ? client_ : nullptr;
}

// The usual client fails over at once, so it is better as long as it leads to the same store.
ClientPtr KeyOwner::client_without_key() const {
  if (nodes_.empty()) return usual_;
  const std::lock_guard lock(mutex_);
  const bool is_reached = client_ && *reach_ == Reach::kReached;
  return is_reached && usual_owner_ != guide_.owner ? client_ : usual_;
}

bool KeyOwner::should_search() const {
  if (known_client()) return false;
  const std::lock_guard lock(mutex_);
  return !is_closed_ && usual_owner_ != guide_.owner;
}

Result<ClientPtr> KeyOwner::find_client() {
  const auto asked_at = runtime::mono_now();
  const std::lock_guard lock(search_mutex_);
  if (auto known = known_client()) return known;
  // The callers that have waited for one search share its error.
  if (!last_search_ && asked_at < searched_at_) return fail(last_search_.error());
  auto found = search();
  if (!found && last_search_ && found.error().code == Code::kUnreachable)
    log_(LogCode::warning("gateway.key_store_unreachable"),
         "the gateway answers 503 while this holds: " + found.error().message);
  last_search_ = found.map([](const ClientPtr&) {});
  searched_at_ = runtime::mono_now();
  return found;
}

Result<ClientPtr> KeyOwner::search() {
  std::unique_lock lock(mutex_);
  if (is_closed_) return shutting_down();
  Greeting guide = guide_;
  const ClientPtr previous = client_;
  lock.unlock();
  // A client stays at a node that answers, so only a new client finds a store that has returned.
  const auto kept = previous ? greet(*previous, {}, link_.timeout) : fail(Code::kClosed, "");
  auto found = kept && kept->owner == guide.owner ? previous : connect_to_owner(guide.owner);
  if (!found) {
    auto next = ask_who_takes_over(guide.owner);
    if (next) {
      guide = *next;
      found = connect_to_owner(guide.owner);
    }
    if (!next && guide.owner.is_zero()) return fail(next.error());
  }
  if (!found) {
    return keys_are_out_of_reach("no node leads to the store " + name_of_owner(guide) +
                                 "; repeat the request when that store has returned, or has been "
                                 "retired or forgotten");
  }
  lock.lock();
  if (is_closed_) return shutting_down();
  guide_ = std::move(guide);
  client_ = *found;
  reach_ = std::make_shared<std::atomic<Reach>>(Reach::kReached);
  lock.unlock();
  if (previous && previous != *found) client::connection_of(*previous)->close();
  return found;
}

// Returns the greeting of the first node that answers, if that node's owner may take over.
Result<Greeting> KeyOwner::ask_who_takes_over(const NodeId& previous) const {
  Result<Greeting> answer = fail(Code::kUnreachable, "");
  for (const transport::Endpoint& node : nodes_) {
    ClientOptions link = link_;
    link.endpoint = node.text();
    link.fallbacks.clear();
    link.cluster = client::connection_of(*usual_)->cluster();
    answer = client::connect_on_demand(link).and_then([&](const Client& client) {
      return greet(client, {.set = previous, .asks_for_stores = true}, link_.timeout);
    });
    if (!answer) continue;
    if (answer->owner.is_zero())
      return keys_are_out_of_reach("node " + answer->name + " has not found its store yet");
    // If the first node has never answered, its store is known only if there is no other choice.
    const bool may_take_over = previous.is_zero()
                                   ? answer->owner_is_set || answer->has_only_one_owner
                                   : answer->set_is_gone;
    if (node == nodes_.front() || may_take_over) return answer;
    break;
  }
  if (!answer && answer.error().code == Code::kForbidden) return answer;
  return keys_are_out_of_reach("the first node, at " + nodes_.front().text() +
                               ", does not answer; start that node, remove it from --node if it is "
                               "gone, or name the store with the "
                               "gateway's option --owner");
}

Result<ClientPtr> KeyOwner::connect_to_owner(const NodeId& owner) const {
  const auto not_found = fail(Code::kUnreachable, "");
  if (owner.is_zero()) return not_found;
  ClientOptions link = link_;
  link.owner = owner.hex();
  auto client = client::connect_on_demand(link);
  const auto greeting =
      client.and_then([&](const Client& one) { return greet(one, {}, link.timeout); });
  if (!greeting || greeting->owner != owner) return not_found;
  return background_.share(std::make_unique<Client>(std::move(*client)));
}

// The first node may be down by the time of the first request with a key.
void KeyOwner::observe(const Greeting& greeting) {
  if (nodes_.empty() || greeting.owner.is_zero()) return;
  const bool is_first_node = client::connection_of(*usual_)->node() == nodes_.front();
  const std::lock_guard lock(mutex_);
  usual_owner_ = greeting.owner;
  if (is_first_node && !reach_) guide_ = greeting;
}

void KeyOwner::probe() {
  // A search may keep a lost client or close it, so the probe leaves the client to the search.
  const std::unique_lock no_search(search_mutex_, std::try_to_lock);
  if (!no_search) return;
  std::unique_lock lock(mutex_);
  if (!client_) return;
  if (*reach_ == Reach::kLost) {
    return background_.run(
        [lost = std::exchange(client_, {})] { client::connection_of(*lost)->close(); });
  }
  const auto client = client_;
  const auto judge = [reach = reach_, owner = guide_.owner,
                      is_set = guide_.owner_is_set](const Result<Answer>& answer) {
    if (answer) {
      if (std::get<Greeting>(*answer).owner != owner) *reach = Reach::kLost;
    } else if (!is_set) {  // The calls of a replica set wait for its failover.
      // A store that is only slow may still answer the open calls.
      *reach = answer.error().code == Code::kUnreachable ? Reach::kLost : Reach::kDoubtful;
    }
  };
  lock.unlock();
  static_cast<void>(client::connection_of(*client)->try_ask(
      call::Hello{}, runtime::fixed_deadline(link_.timeout), judge));
}

void KeyOwner::close(MonoTime answered_by) {
  std::unique_lock lock(mutex_);
  is_closed_ = true;
  const auto client = client_;
  lock.unlock();
  if (!client) return;
  client::connection_of(*client)->drain(answered_by);
  client::connection_of(*client)->close();
}

}  // namespace headrace::gateway
