// Evaluators: those that a program offers by name. They answer the questions of registrations
// anywhere for what the program publishes, and those of its own for events that bring no verdict.
//
// Owned by the event plane. Any thread; no lock is held while an evaluator runs, or ends.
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
  explicit Evaluators(Log note) : note_(std::move(note)) {}

  Result<void> offer(const std::string& name, EvaluatorCode code);  // kInvalid, kClosed
  void close();
  bool any() const { return any_.load(std::memory_order_relaxed); }

  // For an event that is about to be published. What an evaluator throws leaves its question open.
  Bytes verdicts(const Route& route, const NodeId& self, const SelectorInput& event,
                 BytesView payload);
  // The `evaluate` of a registration with that question, which must end before this.
  std::function<bool(const Event&)> for_registration(NamedFilter::Shared question, bool phase);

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
