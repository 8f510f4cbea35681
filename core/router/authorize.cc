#include "core/router/authorize.h"

#include <algorithm>
#include <array>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/workflow/item.h"
#include "core/schedule/firing.h"
#include "core/trust/pairing_advice.h"
#include "core/value/value_codec.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/jobs.h"

namespace headrace {
namespace {

// The switch has no default, so that a new action does not compile without a rule.
Result<void> check_kind(const Caller& caller, call::Action action, const PeerConfig& node) {
  using enum call::Action;
  const bool program = caller.kind == Caller::Kind::kProgram;
  const bool client = caller.kind == Caller::Kind::kClient;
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
      if (caller.kind == Caller::Kind::kNode && !caller.leaf) break;
      return fail(Code::kForbidden, "only owner nodes exchange the outcomes of parts");
  }
  return {};
}

// Which of the limited roles may take an action. The role node may take every action. The
// role worker may do what a client may, and make the calls of is_call_of_workers().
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

// The calls that the role worker has beyond a client's. ContentCheck limits each of them.
bool is_call_of_workers(const call::Any& call) {
  return std::holds_alternative<call::ListMembers>(call) ||
         std::holds_alternative<call::ReadParts>(call) ||
         std::holds_alternative<call::ReadSettings>(call) ||
         std::holds_alternative<call::ChangeSetting>(call) ||
         std::holds_alternative<call::ViewSchedules>(call) ||
         std::holds_alternative<call::ChangeSchedule>(call);
}

// The switch has no default, so that a new role does not compile without its rights.
bool role_allows(trust::Role role, const RoleRule& rule, const call::Any& call) {
  switch (role) {
    case trust::Role::kNode: return true;
    case trust::Role::kClient: return rule.client;
    case trust::Role::kViewer: return rule.viewer;
    case trust::Role::kWorker: return rule.client || is_call_of_workers(call);
  }
  return false;
}

Result<void> check_role(const CallerIdentity& identity, call::Action action,
                        const call::Any& call) {
  const RoleRule rule = rule_of(action);
  if (role_allows(identity.role, rule, call)) return {};
  const std::string role = rule.client ? "client" : rule.viewer ? "viewer" : "node";
  return role_refusal(identity,
                      std::string(rule.deed) + "; use a credential with the role " + role);
}

// The identity has limits on its topics.
std::string how_to_add_topic(const CallerIdentity& identity) {
  std::string options = " --role " + std::string(trust::role_name(identity.role));
  for (const auto& topic : identity.topics) options += " --topic " + shell_word(topic);
  return "; to add a topic, " +
         trust::how_to_pair_again(options + " --topic TOPIC", "the refused machine") +
         "; `headrace keygen` issues a credential as a file";
}

// `topic` may be a pattern, whose wildcards must then all stand below one of the identity's topics.
bool covers(const CallerIdentity& identity, std::string_view topic) {
  const auto is_root = [topic](std::string_view root) {
    return topic.starts_with(root) && (topic.size() == root.size() || topic[root.size()] == '.');
  };
  return identity.topics.empty() || std::ranges::any_of(identity.topics, is_root);
}

// The settings that belong to one topic, which follows the prefix. Workers keep the options of their
// tasks in the first kind, mark the schedules that they have removed in the second, and name the
// outbox tables that they relay in the third.
std::string_view prefix_of_topic_setting(std::string_view name) {
  for (const auto prefix :
       std::array<std::string_view, 3>{job::kTaskRecords, "$outdated.", "$relay.worker:"}) {
    if (name.starts_with(prefix)) return prefix;
  }
  return {};
}

// Whether a job of this topic goes to the queue anyway, or all topics of the queue are covered. A
// worker also owns the queues whose names its topics cover.
bool is_own_queue(const CallerIdentity& identity, const job::QueueTable& table,
                  const std::string& queue, std::string_view topic) {
  if (identity.role == trust::Role::kWorker && covers(identity, queue)) return true;
  const job::TaskOptions* task = table.tasks().find(topic, {});
  if (table.of(topic, {}).name == queue || (task != nullptr && task->queue == queue)) return true;
  const job::QueueSpec* spec = table.find(queue);
  return spec != nullptr && !spec->shape.topics.empty() &&
         std::ranges::all_of(spec->shape.topics, [&](const TopicPattern& pattern) {
           return covers(identity, pattern.text());
         });
}

// Python's tasks describe their arguments in `$corrections` and `$parts`. A subscriber that publishes an event
// again must keep its `$hops`. A worker marks the jobs that a failure hook adds with `$on_failure`.
bool is_reserved_parameter(std::string_view name, trust::Role role) {
  if (role == trust::Role::kWorker && name == "$on_failure") return false;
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
  // authorize_job() checks the job that these three name.
  Result<void> operator()(const call::CountWorkflow& /*call*/) const { return {}; }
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
    if (!wanted.evaluator.empty())
      return refuse("name an evaluator, which runs code in other programs; filter with a selector");
    return check_topic(wanted.topic);
  }

  Result<void> operator()(const call::Transact& call) const {
    // The store would wait for the announced records. Only a forwarding node knows of any.
    if (from_ != Caller::Kind::kNode && !call.announced.empty())
      return refuse("announce durable registrations");
    const auto items = read_items(call.items, limits::kTransactionItems);
    if (!items) return fail(items.error());
    return check_items(*items);
  }

  // The servers limit the answers of these two: Peer::answer() and WorkflowService::serve().
  Result<void> operator()(const call::ListMembers& /*call*/) const { return {}; }
  Result<void> operator()(const call::ReadParts& /*call*/) const { return {}; }

  // SettingService leaves the settings of other topics out of a page.
  Result<void> operator()(const call::ReadSettings& call) const {
    if (call.prefix && !prefix_of_topic_setting(call.name).empty()) return {};
    if (may_use_setting(identity_, call.name)) return {};
    return refuse(call.prefix ? "list these settings" : "read the setting " + shown(call.name));
  }

  Result<void> operator()(const call::ChangeSetting& call) const {
    if (!may_use_setting(identity_, call.name))
      return refuse("change the setting " + shown(call.name));
    if (!call.value || !call.name.starts_with(job::kTaskRecords)) return {};
    const auto value = decode_value(*call.value);
    if (!value) return fail(value.error());
    return check_task(std::string_view(call.name).substr(job::kTaskRecords.size()),
                      value->as<ParamSet>().value_or(ParamSet{}));
  }

  // ScheduleService checks the stored schedules for these two, and limits a prune.
  Result<void> operator()(const call::ViewSchedules& call) const {
    return call.page ? Result<void>{} : check_schedule_name(call.name);
  }

  Result<void> operator()(const call::ChangeSchedule& call) const {
    using enum call::ChangeSchedule::How;
    if (call.how != kSet && call.how != kResume && call.how != kRemove && call.how != kPrune)
      return refuse("suspend, run or move a schedule");
    // Any schedule that a client sets counts as a person's.
    if (from_ != Caller::Kind::kNode || call.by.kind != DeclaredBy::kProgram)
      return refuse("change schedules, except those that the worker's own node defines");
    if (call.how == kPrune) return {};
    if (auto good = check_schedule_name(call.name); !good || call.how != kSet) return good;
    if (has_workflow(call.definition.item)) return refuse("schedule a workflow");
    const auto items = read_items(call.definition.item, 1);
    if (!items) return fail(items.error());
    return check_items(*items);
  }

  Result<void> check_items(const Items& items) const {
    for (const auto row : items.events) {
      const auto event = EventRow::read(row).value_or(EventRow{});
      if (auto good = check_contents(event.topic, event.params); !good) return good;
      if (is_of_schedule(JobId::from_raw(event.id.raw())))
        return refuse("give an event the id of a schedule's run");
    }
    return check_jobs(items.jobs);
  }

 private:
  tl::unexpected<Error> refuse(const std::string& deed) const {
    return role_refusal(identity_, deed);
  }

  Result<void> check_topic(std::string_view topic) const {
    if (covers(identity_, topic)) return {};
    return refuse("use the topic " + shown(topic) + how_to_add_topic(identity_));
  }

  Result<void> check_schedule_name(std::string_view name) const {
    if (covers(identity_, name)) return {};
    return refuse("use the schedule " + shown(name) + "; begin its name with " +
                  shown(identity_.topics.front() + "."));
  }

  Result<void> check_queue(const std::string& queue, std::string_view topic) const {
    if (queue.empty() || facts_.queues == nullptr ||
        is_own_queue(identity_, *facts_.queues, queue, topic))
      return {};
    // The queue's other topics may be another tenant's, so the message does not list them.
    const job::QueueSpec* spec = facts_.queues->find(queue);
    const bool has_topics = spec != nullptr && !spec->shape.topics.empty();
    return refuse("use the queue " + shown(queue) + " for the topic " + shown(topic) +
                  "; to allow that, run `headrace queue set " + shell_word(queue) +
                  " topics=" + shell_word(topic) + "` with the role node" +
                  (has_topics ? ", and list the queue's present topics too" : "") +
                  "; or name a queue of the credential's topics, or none");
  }

  // Owners take a task's topic from the record, and not from the record's name.
  Result<void> check_task(std::string_view topic, const ParamSet& record) const {
    job::TaskTable table;
    if (auto good = table.read(record); !good) return good;
    if (record.get<std::string>("topic").value_or("") != topic)
      return refuse("store the options of a task under the name of another task");
    const job::TaskOptions* task = table.find(topic, {});
    if (task == nullptr) return {};
    for (const std::string& hook : task->on_failure) {
      if (auto good = check_topic(hook); !good) return good;
    }
    return check_queue(task->queue, topic);
  }

  Result<void> check_contents(std::string_view topic, BytesView params) const {
    if (auto good = check_topic(topic); !good) return good;
    if (params.find('$') == BytesView::npos) return {};  // Most calls need no decoding.
    const auto decoded = decode_params(params);
    if (!decoded) return fail(decoded.error());
    for (const Param& param : *decoded) {
      if (is_reserved_parameter(param.name, identity_.role))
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
    if (auto good = check_queue(options.queue, topic); !good) return good;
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
    auto allowed = check_role(*identity, action, call);
    if (allowed) allowed = std::visit(ContentCheck(*identity, caller.kind, facts), call);
    if (!allowed) return allowed;
  }
  return check_kind(caller, action, node);
}

Result<void> authorize_job(const Caller& caller, const JobInfo& job) {
  if (!caller.identity || covers(*caller.identity, job.topic)) return {};
  return role_refusal(*caller.identity, "get or await a job of another topic");
}

Result<void> authorize_consumer(const CallerIdentity& identity, std::string_view pattern) {
  if (covers(identity, pattern)) return {};
  return role_refusal(identity,
                      "consume the jobs at " + shown(pattern) + how_to_add_topic(identity));
}

Result<std::vector<JobId>> authorize_outputs(const CallerIdentity& identity, BytesView outputs,
                                             const ClusterFacts& facts) {
  if (has_local_event(outputs)) return role_refusal(identity, "publish local events");
  const auto items = read_items(outputs, limits::kOutputJobs);
  if (!items) return fail(items.error());
  if (auto good = ContentCheck(identity, Caller::Kind::kNode, facts).check_items(*items); !good)
    return fail(good.error());
  std::vector<JobId> ids;
  for (const NewJob& job : items->jobs) {
    if (job.id) ids.push_back(*job.id);
  }
  return ids;
}

bool may_see_schedule(const CallerIdentity& identity, std::string_view name,
                      const ScheduleDefinition& definition) {
  if (!covers(identity, name)) return false;
  const ScheduleSpec spec = to_spec(definition);
  return (spec.job && covers(identity, spec.job->topic)) ||
         (spec.event && covers(identity, spec.event->topic));
}

Result<void> authorize_schedule_change(const CallerIdentity& identity, std::string_view name,
                                       const ScheduleDefinition& definition, DeclaredBy declarer) {
  if (identity.topics.empty()) return {};
  const auto refuse = [&](const char* why) {
    return role_refusal(identity, "change the schedule " + shown(name) + why);
  };
  if (!may_see_schedule(identity, name, definition)) return refuse(", which has another topic");
  if (declarer != DeclaredBy::kProgram) return refuse(", which a person or a file has defined");
  return {};
}

bool may_use_setting(const CallerIdentity& identity, std::string_view name) {
  if (identity.topics.empty()) return true;
  const std::string_view prefix = prefix_of_topic_setting(name);
  return !prefix.empty() && covers(identity, name.substr(prefix.size()));
}

tl::unexpected<Error> role_refusal(const CallerIdentity& identity, const std::string& deed) {
  std::string message = "the credential " + shown(identity.name) + " has the role " +
                        std::string(trust::role_name(identity.role));
  std::string_view joint = " for ";
  for (const auto& topic : identity.topics)
    message.append(std::exchange(joint, ", ")) += shown(topic);
  return fail(Code::kForbidden, message + ", so it may not " + deed);
}

bool may_send_payloads(const IdentityPtr& identity) {
  return !identity || (identity->admitted && identity->role != trust::Role::kViewer);
}

}  // namespace headrace
