#include "core/router/authorize.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/base/words.h"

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
                      " does not store registrations for other programs: connect to a daemon "
                      "(headrace node) as a client");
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
  }
  return {};
}

// `topic` may be a pattern, whose wildcards must then all stand below `root`.
bool is_within(std::string_view topic, std::string_view root) {
  return topic.starts_with(root) && (topic.size() == root.size() || topic[root.size()] == '.');
}

// A call that names no topic, such as a change of jobs by their numbers, can affect any topic.
call::Topics affected_topics(const call::Any& call) {
  using enum call::Action;
  auto topics = call::topics_of(call);
  const auto action = call::action_of(call);
  const bool harmless = action == kConnect || action == kGetJob || action == kSubscribe;
  if (topics.empty() && !harmless) topics.emplace_back();
  return topics;
}

Result<void> check_identity(const CallerIdentity& identity, const call::Any& call) {
  if ((identity.actions & CallerIdentity::bit(call::action_of(call))) == 0)
    return fail(Code::kForbidden, shown(identity.name) + " is not allowed to make this call");
  if (identity.topics.empty()) return {};
  for (const auto& topic : affected_topics(call)) {
    const auto covers = [&](const std::string& root) { return is_within(topic, root); };
    if (std::ranges::any_of(identity.topics, covers)) continue;
    return fail(Code::kForbidden, shown(identity.name) + " is not allowed to use " +
                                      (topic.empty() ? "all topics" : "the topic " + shown(topic)));
  }
  return {};
}

}  // namespace

Result<void> authorize(const Caller& caller, const call::Any& call, const PeerConfig& node) {
  auto allowed = check_kind(caller.kind, call::action_of(call), node);
  if (!allowed || !caller.identity) return allowed;
  return check_identity(*caller.identity, call);
}

}  // namespace headrace
