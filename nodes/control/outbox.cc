#include "headrace/outbox.h"

#include <map>

#include "core/base/utf8.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "nodes/control/outbox_at.h"

namespace headrace {
namespace {

using OutboxChange = call::ChangeOutbox::How;

template <typename Shown>
Result<Shown> read_outbox_view(const Bytes& body) {
  if (Shown shown; call::from_body(body, shown)) return shown;
  return fail(Code::kProtocol, "the node's answer cannot be read");
}

call::ViewOutbox fit_destination(call::ViewOutbox call) {
  call.destination = fit_text(call.destination, limits::kTopicBytes);
  return call;
}

template <typename Shown>
Result<Shown> view_outbox(const control::Line& ask, call::ViewOutbox call) {
  return ask(fit_destination(std::move(call))).and_then(read_outbox_view<Shown>);
}

Result<std::uint64_t> change_outbox(const control::Line& ask, OutboxChange how,
                                    const std::string& destination = {},
                                    std::optional<EventId> id = {}) {
  return control::ask_outbox_change(ask, {false, how, destination, id});
}

// A name that is empty by mistake must not mean all.
Result<std::uint64_t> change_named(const control::Line& ask, OutboxChange how,
                                   const std::string& destination) {
  if (destination.empty())
    return fail(Code::kInvalid, "name a destination: NAME, NAME@NODE or NAME/inbox");
  return change_outbox(ask, how, destination);
}

// Returns an entry whose `node` has the registration.
Result<DestinationInfo> find_registration(const control::Line& ask, const std::string& name) {
  if (name.empty()) return fail(Code::kInvalid, "name a durable registration: NAME or NAME@NODE");
  auto info = control::outbox_info(ask, {}, name);
  if (!info) return fail(info.error());
  std::map<NodeId, DestinationInfo> by_node;
  for (DestinationInfo& one : info->destinations) {
    if (!one.topic.empty()) by_node.emplace(one.node, one);
  }
  if (by_node.size() == 1) return by_node.begin()->second;
  if (by_node.empty())
    return fail(Code::kNotFound, "there is no durable registration " + shown(name));
  auto why = shown(name) + " is registered at several nodes; name one:";
  for (const auto& [node, one] : by_node)
    why += ' ' + one.name + '@' + one.node_name + " (@" + node.hex() + ')';
  return fail(Code::kInvalid, why);
}

void uncounted(std::uint64_t) {}

}  // namespace

Result<OutboxInfo> control::outbox_info(const Line& ask, const NodeId& at,
                                        const std::string& destination) {
  return view_outbox<OutboxInfo>(ask, {.destination = destination, .at = at});
}

void control::ask_outbox_info(FanOut& nodes, const NodeId& at, const std::string& destination,
                              Then<OutboxInfo> use) {
  nodes.ask(at, fit_destination({.destination = destination, .at = at}),
            [use = std::move(use)](const Result<Bytes>& body) {
              use(body.and_then(read_outbox_view<OutboxInfo>));
            });
}

Result<std::vector<OutboxRow>> control::outbox_rows(const Line& ask, const NodeId& at,
                                                    const RowFilter& filter) {
  if (filter.limit > limits::kFindLimit) {
    return fail(Code::kInvalid, "`limit` must be at most " + std::to_string(limits::kFindLimit) +
                                    " rows; use `after` to get the next page");
  }
  const auto all = outbox_info(ask, at, filter.destination);
  if (!all) return fail(all.error());
  std::vector<OutboxRow> rows;
  for (const DestinationInfo& one : all->destinations) {
    call::ViewOutbox call{one.inbox ? one.label() : one.name + "@" + one.node.hex(),
                          filter.state,
                          filter.id,
                          filter.after,
                          0,
                          at};
    while ((call.limit = filter.limit - rows.size()) > 0) {
      auto page = view_outbox<RowPage>(ask, call);
      if (!page) return fail(page.error());
      for (OutboxRow& row : page->rows) rows.emplace_back(std::move(row)).destination = one.label();
      call.after = page->next;
      if (call.after == 0 || (filter.id && !page->rows.empty())) break;
    }
  }
  return rows;
}

Result<std::uint64_t> control::ask_outbox_change(const Line& ask, call::ChangeOutbox change) {
  change.destination = fit_text(change.destination, call::kDestinationBytes);
  return ask(std::move(change)).map([](const Bytes& body) { return wire::Reader(body).u64(); });
}

Result<OutboxInfo> Outbox::info(const std::string& destination) const {
  return control::outbox_info({target_, timeout_}, {}, destination);
}

Result<std::vector<OutboxRow>> Outbox::rows(const RowFilter& filter) const {
  return control::outbox_rows({target_, timeout_}, {}, filter);
}

Result<std::uint64_t> Outbox::retry(const std::string& destination,
                                    std::optional<EventId> id) const {
  return change_outbox({target_, timeout_}, OutboxChange::kRetry, destination, id);
}
Result<std::uint64_t> Outbox::discard(const std::string& destination,
                                      std::optional<EventId> id) const {
  return change_outbox({target_, timeout_}, OutboxChange::kDiscard, destination, id);
}
Result<std::uint64_t> Outbox::drop(const std::string& destination) const {
  return change_named({target_, timeout_}, OutboxChange::kDrop, destination);
}
Result<std::uint64_t> Outbox::forward(const std::string& from, const std::string& to) const {
  return control::ask_outbox_change({target_, timeout_}, {.how = OutboxChange::kForward,
                                                          .destination = from,
                                                          .to = fit_text(to, limits::kTopicBytes)});
}
Result<Replayed> Outbox::replay(const std::string& registration, WallTime since) const {
  const control::Line ask{target_, timeout_};
  const auto found = find_registration(ask, registration);
  if (!found) return fail(found.error());
  const auto target = target_.lock();
  if (!target) return fail(Code::kClosed, "the node is closed");
  const auto body = ask(call::ChangeOutbox{.how = OutboxChange::kReplay,
                                           .destination = found->name,
                                           .id = target->id_of({}),
                                           .at = found->node,
                                           .since = since});
  if (!body) return fail(body.error());
  call::ReplayReport report;
  if (!call::from_bytes(*body, report))
    return fail(Code::kProtocol, "the node's answer cannot be read");
  return Replayed{report.count, report.oldest, report.damaged};
}
Result<std::uint64_t> Outbox::purge_once() const {
  return change_outbox({target_, timeout_}, OutboxChange::kPurgeOnce);
}
Result<std::uint64_t> Outbox::relay_once() const {
  return change_outbox({target_, timeout_}, OutboxChange::kRelayOnce);
}
Result<void> Outbox::pause(const std::string& destination) const {
  return change_named({target_, timeout_}, OutboxChange::kPause, destination).map(uncounted);
}
Result<void> Outbox::resume(const std::string& destination) const {
  return change_named({target_, timeout_}, OutboxChange::kResume, destination).map(uncounted);
}
Result<void> Outbox::remove(const std::string& destination) const {
  return change_named({target_, timeout_}, OutboxChange::kRemove, destination).map(uncounted);
}
Result<void> Outbox::nudge() const {
  return change_outbox({target_, timeout_}, OutboxChange::kNudge).map(uncounted);
}
Result<void> Outbox::stop() const {
  return change_outbox({target_, timeout_}, OutboxChange::kStop).map(uncounted);
}
Result<void> Outbox::start() const {
  return change_outbox({target_, timeout_}, OutboxChange::kStart).map(uncounted);
}
Result<bool> Outbox::is_running() const {
  return info().map([](const OutboxInfo& all) { return all.running; });
}

}  // namespace headrace
