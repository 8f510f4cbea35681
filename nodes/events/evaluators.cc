#include "nodes/events/evaluators.h"

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "headrace/limits/events.h"
#include "nodes/events/aligned_payload.h"
#include "nodes/events/already_reported.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {
namespace {

// Until publishers know a new registration, events sent for the node's other registrations carry no
// result for its filter.
constexpr Millis kBecomesKnown{2000};
constexpr Millis kComplainEvery{60'000};

}  // namespace

Result<void> Evaluators::offer(const std::string& name, EvaluatorCode code) {
  if (auto valid = check_evaluator_name(name); !valid) return valid;
  // After the swap, this holds the old code, which is destroyed after the unlock.
  auto shared = std::make_shared<const EvaluatorCode>(std::move(code));
  const transport::MutexLock lock(mutex_);
  if (closed_) return fail(Code::kClosed, "the node is closed");
  offered_[name].swap(shared);
  any_ = true;
  return {};
}

void Evaluators::close() {
  std::map<std::string, Offered> over;
  const transport::MutexLock lock(mutex_);
  closed_ = true;
  over.swap(offered_);
}

Evaluators::Offered Evaluators::find(const std::string& name) const {
  const transport::MutexLock lock(mutex_);
  const auto at = offered_.find(name);
  return at == offered_.end() ? nullptr : at->second;
}

void Evaluators::complain(const NamedFilter& question, const std::string& trouble) {
  const auto why = "evaluator " + question.name() + ' ' + trouble;
  const auto now = mono_now();
  transport::MutexLock lock(mutex_);
  MonoTime& quiet_until = quiet_until_[question.name()];
  const bool tells = now >= quiet_until;
  if (tells) quiet_until = now + kComplainEvery;
  lock.unlock();
  if (tells) note_(LogCode::warning("event.evaluator_failed"), why);
  throw AlreadyReported(why);
}

bool Evaluators::ask(const EvaluatorCode& code, const NamedFilter& question, const Event& event) {
  std::string why = "an exception that is not a std::exception";
  try {
    return code(event, question.params());
  } catch (const std::exception& error) {
    why = error.what();
  } catch (...) {
  }
  complain(question, "failed for an event at " + std::string(event.topic) + ": " + printable(why));
}

Bytes Evaluators::verdicts(const Route& route, const NodeId& self, const SelectorInput& event,
                           BytesView payload) {
  const auto params = decode_params(event.params);
  if (!params) return {};
  const auto headers = decode_headers(event.headers);
  Event whole{event.topic, *params, payload, self, {}, event.time, 0, headers};
  const AlignedPayload aligned(whole);
  Bytes verdicts;
  std::size_t asked = 0;
  for (const auto& [where, phase, question] : route.conditions) {
    const auto code = question ? find(question->name()) : nullptr;
    if (!code || question->verdict_in(verdicts) || !where.selects(event)) continue;
    if (++asked > limits::kVerdicts) break;
    try {
      question->add_verdict(verdicts, ask(*code, *question, whole));
    } catch (const AlreadyReported&) {
      continue;
    }
  }
  return verdicts;
}

std::function<bool(const Event&)> Evaluators::for_registration(NamedFilter::Shared question,
                                                               bool phase, Warn warn) {
  return [this, question = std::move(question), phase, warn = std::move(warn),
          known_at = mono_now() + kBecomesKnown,
          quiet_until = MonoTime{}](const Event& event) mutable {
    try {
      if (const auto code = find(question->name())) return ask(*code, *question, event);
      if (mono_now() < known_at) return !phase;
      complain(*question, "is not offered on this node, and the publisher " + event.node.hex() +
                              " did not evaluate it for an event at " + std::string(event.topic) +
                              "; such events are skipped; call offer_evaluator() on either node");
    } catch (const AlreadyReported& trouble) {
      if (warn && mono_now() >= quiet_until) {
        quiet_until = mono_now() + kComplainEvery;
        warn(trouble.what());
      }
      throw;
    }
  };
}

}  // namespace headrace::runtime
