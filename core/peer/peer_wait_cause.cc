// Why a call has no answer yet, so that its timeout can name the cause.
//
// A caller elsewhere gives up by its own clock. It repeats its call each second, and each repeat is
// answered with the cause.
#include "core/base/utf8.h"
#include "core/peer/peer.h"
#include "core/settings/shared_settings.h"
#include "headrace/limits/messages.h"

namespace headrace {

std::string Peer::wait_cause(const Desk::Entry& call) const {
  if (call.state != Desk::State::kHere) return call.wait_cause;
  if (!settings_ || settings_->is_complete() || !call.changes) return {};
  // Half of the limit is left for the error that quotes the cause.
  return fit_text("node " + config_.name + " is not ready: " + settings_->why_incomplete(),
                  limits::kErrorBytes / 2);
}

std::string Peer::no_answer(const Desk::Entry& call) const {
  const auto cause = wait_cause(call);
  return cause.empty() ? "no answer in time" : "no answer in time: " + cause;
}

void Peer::tell_wait_cause(const Desk::Entry& call) {
  if (call.deadline == kNever) return;  // it is being carried out
  const auto cause = wait_cause(call);
  if (cause.empty()) return;
  Bytes message;
  encode(message, wire::WaitCause{call.caller.call, cause});
  if (call.caller.kind == Caller::Kind::kClient) {
    turn_.act(SendClient{call.caller.client, std::move(message)});
  } else {
    turn_.send(call.caller.node, wire::Lane::kControl, std::move(message));
  }
}

void Peer::on_wait_cause(const NodeId& from, wire::Reader& in) {
  wire::WaitCause cause;
  if (!decode(in, cause)) return;
  Desk::Entry* call = desk_.find(cause.call);
  if (call != nullptr && call->asked_of == from)
    call->wait_cause = fit_text(std::string(cause.text), limits::kErrorBytes / 2);
}

}  // namespace headrace
