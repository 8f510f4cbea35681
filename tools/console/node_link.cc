#include "tools/console/node_link.h"

#include <utility>

#include "core/base/reason.h"
#include "nodes/client/connection.h"
#include "nodes/client/endpoint_list.h"

namespace headrace::console {
namespace {

// The session must use the node that the probe watches, even if an earlier endpoint answers again.
ClientOptions with_first(ClientOptions options, const transport::Endpoint& first) {
  const auto all = client::endpoints_of(options).value();
  options.endpoint = first.text();
  options.fallbacks.clear();
  for (const auto& node : all) {
    if (node != first) options.fallbacks.push_back(node.text());
  }
  return options;
}

}  // namespace

NodeLink::NodeLink(ClientOptions options, Session first, Client probe, Cache& cache)
    : options_(std::move(options)),
      probe_(std::move(probe)),
      cache_(cache),
      session_(std::move(first)),
      clients_{session_.client} {}

Result<std::shared_ptr<const Session>> NodeLink::session() {
  return cache_.get<Session>("session", [this] { return check(); });
}

Result<Session> NodeLink::check() {
  const auto hello = ask(*client::connection_of(probe_), call::Hello{}, options_.timeout);
  transport::MutexLock lock(mutex_);
  if (!hello) return fail(lost(hello.error()));
  const Greeting& known = client::connection_of(*session_.client)->greeting();
  if (!was_lost_ && known.id == hello->id && known.incarnation == hello->incarnation)
    return session_;

  // The old client would redial only after some seconds, and would still report the old node.
  lock.unlock();
  auto link = with_first(options_, client::connection_of(probe_)->node());
  link.cluster = hello->cluster;
  auto connected = Client::connect(std::move(link));
  lock.lock();
  if (closed_) return fail(lost({Code::kClosed, ""}));
  if (!connected) return fail(lost(connected.error()));
  was_lost_ = false;
  session_.client = std::make_shared<Client>(std::move(*connected));
  session_.endpoint = client::connection_of(*session_.client)->node().text();
  std::erase_if(clients_, [](const auto& one) { return one.expired(); });
  clients_.push_back(session_.client);
  cache_.clear();
  return session_;
}

Error NodeLink::lost(const Error& why) {
  was_lost_ = true;
  if (closed_) return {Code::kClosed, "the console is shutting down"};
  const bool has_fallbacks = client::endpoints_of(options_).value().size() > 1;
  if (why.code == Code::kForbidden || why.reason == Reason::kOtherVersion || has_fallbacks)
    return why;
  return {Code::kUnreachable, "the console's node " + session_.client->node_name() + " at " +
                                  client::address_text(options_.endpoint) +
                                  " does not answer; check that node, or start the console again "
                                  "with --node and the address of another node"};
}

void NodeLink::close() {
  const transport::MutexLock lock(mutex_);
  closed_ = true;
  client::connection_of(probe_)->close();
  for (const auto& one : clients_) {
    if (const auto open = one.lock()) client::connection_of(*open)->close();
  }
}

}  // namespace headrace::console
