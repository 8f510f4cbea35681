#include "core/router/authorize.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/schedule/firing.h"
#include "core/value/value_codec.h"
#include "headrace/limits/durable.h"

namespace headrace {
namespace {

// The switch has no default, so that a new action does not compile without a rule.
Result<void> check_kind(Caller::Kind caller, call::Action action, const PeerConfig& node) {
  using enum call::Action;
  const bool program = caller == Caller::Kind::kProgram, client = caller == Caller::Kind::kClient;
  switch (action) {
    case kConnect:
    case kRead:
    case kGetJob:
    case kAddJobs:
    case kTransact:
    case kManage: break;
    case kPublish:
    case kSubscribe:
      if (client) break;
      return fail(Code::kInvalid, "only clients publish and subscribe through a node");
    case kPublishLocal:
      if (program && node.has_store) break;
      return fail(Code::kNoStore,
                  "a durable event that is `local` needs a data directory in this program");
    case kManageDaemon:
      if (client && node.daemon) break;
      return fail(Code::kForbidden,
                  "node " + node.name +
                      " does not store registrations for other programs, and has no file to "
                      "reload: connect to a daemon (headrace node) as a client");
    case kDeclareSchedules:  // Nobody would know when a client no longer declares them.
      if (!client) break;
      return fail(Code::kForbidden,
                  "a client cannot prune schedules or define them from a file: only the program "
                  "that runs a node can");
    case kRegisterDurable:
      if (program) break;
      return fail(Code::kForbidden,
                  "only the program that runs a node can create durable registrations on it");
    case kHandOver:
      if (program) break;
      return fail(Code::kForbidden, "only the program that runs a node can start its hand-over");
    case kExchangeOutcomes:
      if (caller == Caller::Kind::kNode) break;
      return fail(Code::kForbidden, "only owner nodes exchange the outcomes of parts");
  }
  return {};
}

// Which of the limited roles may take an action. The role node may take every action.
struct RoleRule {
  bool client = false;
  bool viewer = false;
  std::string_view deed = "make this call";  // Completes the sentence "It may not ...".
};

// The table of roles. Like check_kind(), the switch has no default.
RoleRule rule_of(call::Action action) {
  using enum call::Action;
  switch (action) {
    case kConnect:
    case kGetJob:
    case kSubscribe: return {.client = true, .viewer = true};
    case kRead: return {.viewer = true, .deed = "list or search what the cluster holds"};
    case kAddJobs: return {.client = true, .deed = "add jobs"};
    case kTransact: return {.client = true, .deed = "publish durable events or add jobs"};
    case kPublish: return {.client = true, .deed = "publish events or send requests"};
    case kPublishLocal: return {.deed = "publish local events"};
    case kManage: return {.deed = "change what the cluster holds"};
    case kManageDaemon:
      return {.deed = "list or change the registrations of a daemon, or reload one"};
    case kDeclareSchedules: return {.deed = "change schedules"};
    case kRegisterDurable: return {.deed = "create durable registrations"};
    case kHandOver: return {.deed = "start a hand-over"};
    case kExchangeOutcomes: return {.deed = "exchange the outcomes of parts"};
  }
  return {};
}

tl::unexpected<Error> role_refusal(const CallerIdentity& identity, const std::string& deed) {
  std::string message = "the credential " + shown(identity.name) + " has the role " +
                        std::string(trust::role_name(identity.role));
  std::string_view joint = " for ";
  for (const auto& topic : identity.topics)
    message.append(std::exchange(joint, ", ")) += shown(topic);
  return fail(Code::kForbidden, message + ", so it may not " + deed);
}

Result<void> check_role(const CallerIdentity& identity, call::Action action) {
  const RoleRule rule = rule_of(action);
  if ((identity.role == trust::Role::kClient && rule.client) ||
      (identity.role == trust::Role::kViewer && rule.viewer))
    return {};
  const std::string role = rule.client ? "client" : rule.viewer ? "viewer" : "node";
  return role_refusal(identity,
                      std::string(rule.deed) + "; use a credential with the role " + role);
}

// `topic` may be a pattern, whose wildcards must then all stand below one of the identity's topics.
bool covers(const CallerIdentity& identity, std::string_view topic) {
  const auto is_root = [topic](std::string_view root) {
    return topic.starts_with(root) && (topic.size() == root.size() || topic[root.size()] == '.');
  };
  return identity.topics.empty() || std::ranges::any_of(identity.topics, is_root);
}

// Whether a job of this topic goes to the queue anyway, or all topics of the queue are covered.
bool is_own_queue(const CallerIdentity& identity, const job::QueueTable& table,
                  const std::string& queue, std::string_view topic) {
  const job::TaskOptions* task = table.tasks().find(topic, {});
  if (table.of(topic, {}).name == queue || (task != nullptr && task->queue == queue)) return true;
  const job::QueueSpec* spec = table.find(queue);
  return spec != nullptr && !spec->shape.topics.empty() &&
         std::ranges::all_of(spec->shape.topics, [&](const TopicPattern& pattern) {
           return covers(identity, pattern.text());
         });
}

// Python's tasks describe their arguments in `$corrections` and `$parts`. A subscriber that publishes an event
// again must keep its `$hops`.
bool is_reserved_parameter(std::string_view name) {
  return name.starts_with('$') && name != "$corrections" && name != "$parts" && name != "$hops";
}

// Checks the contents of a call whose action the identity's role allows.
class ContentCheck final {
 public:
  ContentCheck(const CallerIdentity& identity, Caller::Kind from, const ClusterFacts& facts)
      : identity_(identity), from_(from), facts_(facts) {}

  // A call that has no overload here could reach any topic.
  template <typename Call>
  Result<void> operator()(const Call& /*call*/) const {
    if (identity_.topics.empty()) return {};
    return refuse("make a call that reaches other topics");
  }

  Result<void> operator()(const call::Hello& /*call*/) const { return {}; }
  Result<void> operator()(const call::Unsubscribe& /*call*/) const { return {}; }
  // authorize_job() checks the answers of these two.
  Result<void> operator()(const call::GetJob& /*call*/) const { return {}; }
  Result<void> operator()(const call::WaitJob& /*call*/) const { return {}; }

  Result<void> operator()(const call::Publish& call) const {
    return check_contents(call.topic, call.params);
  }
  Result<void> operator()(const call::AddJobs& call) const { return check_jobs(call.jobs); }
  Result<void> operator()(const call::AddPart& call) const { return check_jobs(call.jobs); }

  Result<void> operator()(const call::Subscribe& call) const {
    const Wanted& wanted = call.wanted;
    if (identity_.role == trust::Role::kViewer && (!wanted.aside || !wanted.group.empty()))
      return refuse("take events from other subscribers; subscribe without --take and --group");
    return check_topic(wanted.topic);
  }

  Result<void> operator()(const call::Transact& call) const {
    // The store would wait for the announced records. Only a forwarding node knows of any.
    if (from_ != Caller::Kind::kNode && !call.announced.empty())
      return refuse("announce durable registrations");
    const auto items = read_items(call.items, limits::kTransactionItems);
    if (!items) return fail(items.error());
    for (const auto row : items->events) {
      const auto event = EventRow::read(row).value_or(EventRow{});
      if (auto good = check_contents(event.topic, event.params); !good) return good;
      if (is_of_schedule(JobId::from_raw(event.id.raw())))
        return refuse("give an event the id of a schedule's run");
    }
    return check_jobs(items->jobs);
  }

 private:
  tl::unexpected<Error> refuse(const std::string& deed) const {
    return role_refusal(identity_, deed);
  }

  Result<void> check_topic(std::string_view topic) const {
    if (covers(identity_, topic)) return {};
    return refuse("use the topic " + shown(topic));
  }

  Result<void> check_contents(std::string_view topic, BytesView params) const {
    if (auto good = check_topic(topic); !good) return good;
    if (params.find('$') == BytesView::npos) return {};  // Most calls need no decoding.
    const auto decoded = decode_params(params);
    if (!decoded) return fail(decoded.error());
    for (const Param& param : *decoded) {
      if (is_reserved_parameter(param.name))
        return refuse("set the reserved parameter " + shown(param.name) + "; use a name without $");
    }
    return {};
  }

  bool is_of_schedule(const JobId& id) const {
    return facts_.is_of_schedule && facts_.is_of_schedule(id);
  }

  Result<void> check_jobs(const std::vector<NewJob>& jobs) const {
    for (const NewJob& job : jobs) {
      if (auto good = check_contents(job.topic, job.params); !good) return good;
      // The IDs that a node makes count up, so the caller could take the ID of a future job.
      if (job.id && facts_.is_of_node && facts_.is_of_node(*job.id))
        return refuse("give a job an id that begins like the id of a node; choose another id");
      if (job.id && is_of_schedule(*job.id))
        return refuse("give a job the id of a schedule's run; choose another id");
      if (!job.extras) continue;
      if (auto good = check_options(*job.extras, job.topic); !good) return good;
    }
    return {};
  }

  Result<void> check_options(const JobExtras& options, std::string_view topic) const {
    // A schedule knows its jobs by these three, and would skip, delay or misreport its own runs.
    const auto of_schedule = [](const std::string& text) {
      return text.starts_with(schedule::kTag);
    };
    if (of_schedule(options.key) || of_schedule(options.unique) ||
        std::ranges::any_of(options.tags, of_schedule))
      return refuse("use a key or a tag that begins with " + shown(schedule::kTag));
    if (identity_.topics.empty()) return {};
    if (!options.queue.empty() && facts_.queues != nullptr &&
        !is_own_queue(identity_, *facts_.queues, options.queue, topic))
      return refuse("use the queue " + shown(options.queue) +
                    "; name a queue of the credential's topics, or none");
    // All topics of a queue share its ordering keys, so a job could hold up those of other topics.
    if (options.key.empty() || covers(identity_, options.key)) return {};
    return refuse("use the ordering key " + shown(options.key) + "; begin the key with " +
                  shown(identity_.topics.front() + "."));
  }

  const CallerIdentity& identity_;
  Caller::Kind from_;
  const ClusterFacts& facts_;
};

Error user_refusal(const std::string& user, const PeerConfig& node) {
  return {Code::kForbidden, "node " + node.name +
                                " belongs to another user of this machine and refuses the user " +
                                shown(user) + "; start that node with --allow-user " + user +
                                " (Python: allow_users), or name your own node with --node"};
}

}  // namespace

Result<void> authorize(const Caller& caller, const call::Any& call, const PeerConfig& node,
                       const ClusterFacts& facts) {
  const auto action = call::action_of(call);
  const IdentityPtr& identity = caller.identity;
  if (identity && !identity->admitted && action != call::Action::kConnect)
    return fail(user_refusal(identity->name, node));
  if (is_limited(identity)) {
    auto allowed = check_role(*identity, action);
    if (allowed) allowed = std::visit(ContentCheck(*identity, caller.kind, facts), call);
    if (!allowed) return allowed;
  }
  return check_kind(caller.kind, action, node);
}

Result<void> authorize_job(const Caller& caller, const JobInfo& job) {
  if (!caller.identity || covers(*caller.identity, job.topic)) return {};
  return role_refusal(*caller.identity, "get or await a job of another topic");
}

bool may_send_payloads(const IdentityPtr& identity) {
  return !identity || (identity->admitted && identity->role != trust::Role::kViewer);
}

}  // namespace headrace
