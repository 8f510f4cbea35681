#include "core/router/change_log.h"

#include <array>

#include "core/base/utf8.h"
#include "core/queue/queue_table.h"

namespace headrace {
namespace {

constexpr std::size_t kRememberedClients = 4096;

// Says what a call changes, as a command: "suspend the queue render". Empty for all other calls.
struct ChangeText {
  const NodeContext& node;

  template <typename How, std::size_t N>
  static std::string verb(How how, const std::array<const char*, N>& verbs) {
    return verbs.at(static_cast<std::size_t>(how));
  }
  std::string name_of(const NodeId& id) const {
    const auto* member = node.membership.find(id);
    return member != nullptr ? member->about().name : id.hex();
  }
  static std::string text_of(const Value& value) {
    if (const auto text = value.as<std::string>()) return *text;
    if (const auto flag = value.as<bool>()) return *flag ? "true" : "false";
    if (const auto number = value.as<std::int64_t>()) return std::to_string(*number);
    if (const auto number = value.as<double>()) return std::to_string(*number);
    return "...";
  }

  template <typename Call>
  std::string operator()(const Call& call) const {
    if constexpr (requires { call.change_text(); }) return call.change_text();
    return {};
  }
  std::string operator()(const call::ChangeJobs& call) const {
    const auto count = call.numbers.size();
    return verb(call.how,
                std::array{"stop ", "remove ", "remove ", "erase ", "retry ", "change "}) +
           std::to_string(count) + (count == 1 ? " job" : " jobs") +
           (call.owner.is_zero() ? "" : " of " + name_of(call.owner)) +
           (call.priority ? ", priority " + std::to_string(*call.priority) : "") +
           (call.run_now ? ", run now" : "") +
           (call.kill_after ? ", with a kill after " + std::to_string(*call.kill_after) + " ms"
                            : "");
  }
  std::string operator()(const call::ChangeQueue& call) const {
    if (call.how == call::ChangeQueue::How::kDeclare) return {};
    auto text = "set the queue " + call.name + ':';
    for (const auto& [name, value] : call.options) text += ' ' + name + '=' + text_of(value);
    return text;
  }
  std::string operator()(const call::MoveQueue& call) const {
    using enum call::MoveQueue::Step;
    if (call.step == kFollow) return {};
    if (call.step == kCancel) return "cancel the move of the queue " + call.name;
    return "move the queue " + call.name + " to " + name_of(call.to) +
           (call.force ? " by force" : "");
  }
  std::string operator()(const call::ChangeSetting& call) const {
    if (call.value && call.name.starts_with("$relay.")) return {};  // Relays renew these often.
    if (call.name.starts_with(job::kDrainedRecords)) {
      const auto digits = call.name.substr(job::kDrainedRecords.size());
      const auto host = from_hex(digits, digits.size() / 2);
      if (host) return (call.value ? "drain the host " : "resume the host ") + *host;
    }
    return (call.value ? "set the setting " : "remove the setting ") + call.name;
  }
  std::string operator()(const call::ChangeSchedule& call) const {
    using enum call::ChangeSchedule::How;
    if (call.how == kPrune || (call.how == kSet && call.by.kind != DeclaredBy::kPerson)) return {};
    return verb(call.how, std::array{"set", "suspend", "resume", "remove", "", "run", "move"}) +
           " the schedule " + call.name;
  }
  std::string operator()(const call::ChangeOutbox& call) const {
    if (call.how == call::ChangeOutbox::How::kNudge) return {};
    return verb(call.how, std::array{"", "start relaying", "stop relaying", "relay", "purge",
                                     "retry", "discard", "pause", "resume", "drop",
                                     "remove the registration of", "forward", "replay"}) +
           (call.id && !call.since ? " the durable event " + call.id->hex() : " durable events") +
           (call.since ? " since " + format_rfc3339(*call.since) : "") +
           (call.destination.empty() ? "" : " for " + call.destination) +
           (call.to.empty() ? "" : " to " + fit_text(call.to, limits::kTopicBytes));
  }
  std::string operator()(const call::KeepRegistration& call) const {
    return "register the action " + call.text.action + " at " + call.text.topic;
  }
  std::string operator()(const call::RemoveKept& call) const {
    return "remove the registration " + std::to_string(call.number);
  }
  std::string operator()(const call::Revoke& /*call*/) const { return "revoke credentials"; }
  std::string operator()(const call::Reload& /*call*/) const { return "reload the configuration"; }
};

}  // namespace

void ChangeLog::remember(const Bytes& client, const std::string& user) {
  if (!users_.insert_or_assign(client, user).second) return;
  clients_.push_back(client);
  if (clients_.size() <= kRememberedClients) return;
  users_.erase(clients_.front());
  clients_.pop_front();
}

std::string ChangeLog::who(const Caller& caller) const {
  const auto user = users_.find(caller.client);
  std::string text = caller.kind == Caller::Kind::kNode
                         ? "node " + ChangeText{node_}.name_of(caller.node)
                     : user != users_.end() ? user->second
                                            : "a client";
  if (!caller.identity) return text;
  return text + (caller.identity->other_user ? " (local user " : " (credential ") +
         caller.identity->name + ')';
}

void ChangeLog::begin(Ticket ticket, const Caller& caller, const call::Any& call) {
  if (caller.kind == Caller::Kind::kProgram) return;
  if (const auto* hello = std::get_if<call::Hello>(&call)) {
    // The name cannot imitate the verified part of a message, which is in parentheses.
    auto user = printable(hello->user, limits::kNameBytes);
    std::erase_if(user, [](char c) { return c == '(' || c == ')' || c == ' '; });
    if (caller.kind == Caller::Kind::kClient && !user.empty()) remember(caller.client, user);
    return;
  }
  auto what = std::visit(ChangeText{node_}, call);
  if (what.empty()) return;
  // Programs may stop and remove jobs all the time.
  const bool routine =
      caller.kind == Caller::Kind::kNode && (std::holds_alternative<call::ChangeJobs>(call) ||
                                             std::holds_alternative<call::ConfirmStops>(call) ||
                                             std::holds_alternative<call::RetryParents>(call));
  open_.emplace(ticket, Change{who(caller), printable(what), routine});
}

void ChangeLog::end(Ticket ticket, const Result<Answer>& answer, const After& after) {
  const auto entry = open_.extract(ticket);
  if (entry.empty()) return;
  const auto& [who, what, routine] = entry.mapped();
  const auto text = "by " + who + ": " + what;
  const auto log = [&](LogCode code, std::string message) {
    node_.turn.act(Note{code, std::move(message)}, after);
  };
  // A caller repeats a refused change of jobs many times a second while the job moves.
  const auto* jobs = answer ? std::get_if<ChangedJobs>(&*answer) : nullptr;
  if (jobs != nullptr && jobs->count == 0 && jobs->refused > 0) return;
  if (answer) {
    return log(routine ? LogCode::debug("change.made_by_program") : LogCode::info("change.made"),
               text);
  }
  const auto why = text + ": " + answer.error().message;
  switch (answer.error().code) {
    case Code::kForbidden: return log(LogCode::warning("change.refused"), why);
    case Code::kOutcomeUnknown: return log(LogCode::warning("change.unconfirmed"), why);
    default: return log(LogCode::debug("change.failed"), why);
  }
}

}  // namespace headrace
