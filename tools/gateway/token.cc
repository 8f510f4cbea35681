#include "tools/gateway/token.h"

#include "core/base/utf8.h"
#include "headrace/limits/gateway.h"
#include "nodes/client/follow_node.h"
#include "nodes/control/try_calls.h"
#include "nodes/runtime/setup.h"
#include "nodes/threads/clock.h"
#include "nodes/trust/credential_files.h"
#include "tools/console/guarded.h"

namespace headrace::gateway {
namespace {

tl::unexpected<Error> needs_worker_credential(const std::string& why) {
  return fail(Code::kForbidden,
              "this token cannot run jobs, because its credential " + why +
                  "; use a token with a credential from `headrace keygen NAME --role worker`");
}

}  // namespace

Result<std::unique_ptr<Token>> Token::open(TokenEntry entry, Cluster& cluster,
                                           Background& background) {
  ClientOptions link = cluster.link;
  link.credential = entry.credential;
  auto client = client::connect_on_demand(link);
  if (!client) return fail(client.error());
  return std::unique_ptr<Token>(
      new Token(std::move(entry), cluster, link, std::move(*client), background));
}

Token::Token(TokenEntry entry, Cluster& cluster, const ClientOptions& link, Client client,
             Background& background)
    : entry_(std::move(entry)),
      cluster_(cluster),
      client_(background.share(std::make_unique<Client>(std::move(client)))),
      key_owner_(link, client_, background, cluster.log.write) {}

Token::~Token() {
  connection()->close();  // The callback of a probe uses the members.
  if (leaf_) --cluster_.leaves;
}

const std::shared_ptr<client::Connection>& Token::connection() const {
  return client::connection_of(*client_);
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
  if (!runtime::check_credential(node)) return needs_worker_credential("has been revoked");
  return fail(Code::kUnreachable,
              "no store has admitted the gateway's worker yet; check that "
              "such a node runs, and that the gateway's machine reaches all its ports");
}

Result<Node> Token::open_leaf() {
  if (!entry_.credential.empty()) {
    const auto found = runtime::find_credential(entry_.credential);
    if (!found) return fail(found.error());
    if (const auto role = found->credential->certificate.role; role != trust::Role::kWorker)
      return needs_worker_credential("has the role " + std::string(trust::role_name(role)));
  }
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
  // The leaf keeps to the cluster of the token's client.
  if (const auto& reached = connection()->cluster(); !reached.empty()) options->cluster = reached;
  return runtime::open_node(std::move(*options), {.log = cluster_.log});
}

void Token::close(MonoTime answered_by) {
  key_owner_.close(answered_by);
  connection()->drain(answered_by);
  connection()->close();
}

void Token::probe() {
  key_owner_.probe();
  if (is_probing_.exchange(true)) return;
  const auto finish = [this](Result<void> answer) {
    record_probe(std::move(answer));
    is_probing_ = false;
  };
  const auto begun = connection()->try_ask(
      call::Hello{}, runtime::fixed_deadline(cluster_.link.timeout),
      [this, finish](const Result<Answer>& answer) {
        finish(
            answer.map([this](const Answer& one) { key_owner_.observe(std::get<Greeting>(one)); }));
      });
  if (!begun || !*begun) finish(control::or_full(begun));
}

void Token::return_to_key_owner(Background& background) {
  if (!key_owner_.should_search() || is_searching_.exchange(true)) return;
  background.run([self = shared_from_this()] {
    static_cast<void>(console::guarded(
        [&] { return self->key_owner_.find_client().map([](const ClientPtr&) {}); }));
    self->is_searching_ = false;
  });
}

// Only one probe is open at a time.
void Token::record_probe(Result<void> answer) {
  // A closing or briefly busy client says nothing about the node.
  const auto now = runtime::mono_now();
  const bool may_be_busy = is_refused_ || now - recorded_at_ < cluster_.link.timeout;
  if (!answer &&
      (answer.error().code == Code::kClosed || (answer.error().code == Code::kFull && may_be_busy)))
    return;
  recorded_at_ = now;
  std::unique_lock lock(probe_mutex_);
  const bool had_failed = last_probe_ && !*last_probe_;
  const bool was_refused = is_refused_.exchange(!answer && answer.error().code == Code::kForbidden);
  if (is_refused_ && entry_.credential.empty()) {  // The client's own advice does not apply here.
    std::string& why = answer.error().message;
    why = why.substr(0, why.find(';')) +
          "; in a secure cluster, each entry of the token file needs a `credential`";
  }
  last_probe_ = answer;
  lock.unlock();  // The log may block, and the server's thread takes this lock.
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
}

Result<void> Token::last_probe() const {
  const std::lock_guard lock(probe_mutex_);
  return last_probe_.value_or(fail(Code::kUnreachable, "the node has not answered yet"));
}

}  // namespace headrace::gateway
