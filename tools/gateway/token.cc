#include "tools/gateway/token.h"

#include "core/base/utf8.h"
#include "headrace/limits/gateway.h"
#include "nodes/client/follow_node.h"
#include "nodes/control/try_calls.h"
#include "nodes/runtime/setup.h"
#include "nodes/threads/clock.h"

namespace headrace::gateway {

Result<std::unique_ptr<Token>> Token::open(TokenEntry entry, Cluster& cluster) {
  ClientOptions link = cluster.link;
  link.credential = entry.credential;
  auto client = client::connect_on_demand(link, false);
  if (!client) return fail(client.error());
  return std::unique_ptr<Token>(new Token(std::move(entry), cluster, std::move(*client)));
}

Token::~Token() {
  if (leaf_) --cluster_.leaves;
}

const std::shared_ptr<client::Connection>& Token::connection() const {
  return client::connection_of(client_);
}

Result<Node*> Token::leaf() {
  const auto asked_at = runtime::mono_now();
  std::unique_lock lock(leaf_mutex_);
  // The callers that have waited for one attempt share its error.
  if (!leaf_ && asked_at > leaf_tried_at_) {
    leaf_ =
        ++cluster_.leaves <= limits::kGatewayLeaves
            ? open_leaf()
            : fail(Code::kFull, "the gateway runs jobs for at most " +
                                    std::to_string(limits::kGatewayLeaves) +
                                    " tokens; let workers share a token, or start another gateway");
    if (!leaf_) --cluster_.leaves;
    leaf_tried_at_ = runtime::mono_now();
  }
  if (!leaf_) return fail(leaf_.error());
  Node& node = *leaf_;
  lock.unlock();
  if (node.wait_ready()) return &node;
  if (const auto valid = runtime::check_credential(node); !valid) return fail(valid.error());
  return fail(Code::kUnreachable,
              "no node with a data directory has admitted the gateway's worker yet; check that "
              "such a node runs, and that the gateway's machine reaches all its ports");
}

Result<Node> Token::open_leaf() {
  const NodeOptions wanted{.name = entry_.name,
                           .owner = cluster_.link.owner,
                           .tags = entry_.tags,
                           .credential = entry_.credential,
                           .leaf = true};
  // The jobs run on other machines, so the token stands for their host.
  auto options =
      client::ask_how_to_join(cluster_.link.endpoint, wanted, [this](client::FollowedNode& node) {
        node.host = entry_.name;
        node.tags.clear();
      });
  if (!options) return fail(options.error());
  return runtime::open_node(std::move(*options), {.log = cluster_.log, .awaits_late_runs = true});
}

void Token::probe() {
  if (is_probing_.exchange(true)) return;
  const auto begun = connection()->try_ask(
      call::Hello{}, cluster_.link.timeout,
      [this](const Result<Answer>& answer) { record_probe(answer.map([](const Answer&) {})); });
  if (!begun || !*begun) record_probe(control::or_full(begun));
}

void Token::record_probe(Result<void> answer) {
  const std::lock_guard lock(probe_mutex_);
  is_probing_ = false;
  // A busy or closing client says nothing about the node.
  if (!answer && (answer.error().code == Code::kFull || answer.error().code == Code::kClosed))
    return;
  const bool had_failed = last_probe_ && !*last_probe_;
  const bool was_refused = is_refused_.exchange(!answer && answer.error().code == Code::kForbidden);
  if (is_refused_ && entry_.credential.empty()) {  // The client's own advice does not apply here.
    std::string& why = answer.error().message;
    why = why.substr(0, why.find(';')) +
          "; in a secure cluster, each entry of the token file needs a `credential`";
  }
  const auto token = "token " + shown(entry_.name);
  const Log& log = cluster_.log.write;
  if (is_refused_ && !was_refused) {
    log(LogCode::error("gateway.token_refused"), token + " is refused: " + answer.error().message);
  } else if (!answer && !had_failed) {
    log(LogCode::warning("gateway.node_unreachable"),
        token + " has no node: " + answer.error().message);
  } else if (answer && had_failed) {
    log(LogCode::info("gateway.node_reached"), token + " has a node again");
  }
  last_probe_ = std::move(answer);
}

Result<void> Token::last_probe() const {
  const std::lock_guard lock(probe_mutex_);
  return last_probe_.value_or(fail(Code::kUnreachable, "the node has not answered yet"));
}

}  // namespace headrace::gateway
