// Evaluators: the filter functions that a program offers by name. For events that the program
// publishes, they evaluate the named filters of registrations on any node. For received events that
// carry no result, they evaluate the filters of the program's own registrations. Identifiers call a
// named filter a "question", and its result a "verdict".
//
// Owned by the EventPlane. Any thread. No lock is held while an evaluator runs or is destroyed.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/base/log.h"
#include "core/event/route.h"
#include "headrace/event.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class Evaluators final {
 public:
  // Receives the warnings of one registration, besides the node's log.
  using Warn = std::function<void(const std::string& text)>;

  explicit Evaluators(Log note) : note_(std::move(note)) {}

  Result<void> offer(const std::string& name, EvaluatorCode code);  // kInvalid, kClosed
  void close();
  bool any() const { return any_.load(std::memory_order_relaxed); }

  // The encoded results for an outgoing event. An evaluator that throws gives no result.
  Bytes verdicts(const Route& route, const NodeId& self, const SelectorInput& event,
                 BytesView payload);
  // Returns the `evaluate` function for a registration, which must end before this object.
  std::function<bool(const Event&)> for_registration(NamedFilter::Shared question, bool phase,
                                                     Warn warn);

 private:
  using Offered = std::shared_ptr<const EvaluatorCode>;

  Offered find(const std::string& name) const;
  bool ask(const EvaluatorCode& code, const NamedFilter& question, const Event& event);
  [[noreturn]] void complain(const NamedFilter& question, const std::string& trouble);

  const Log note_;
  mutable transport::Mutex mutex_;
  std::map<std::string, Offered> offered_ HEADRACE_GUARDED_BY(mutex_);
  std::map<std::string, MonoTime> quiet_until_ HEADRACE_GUARDED_BY(mutex_);  // by name
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
  std::atomic<bool> any_{false};
};

}  // namespace headrace::runtime
