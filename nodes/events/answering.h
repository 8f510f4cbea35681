// Answering: how one callback answers one request. The callback, and whoever it hands the event to, may
// reply from any thread, once; when the callback has ended it is too late, unless it said that the
// answer comes later.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "core/event/asked.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/node.h"
#include "nodes/events/reading.h"
#include "transport/system/forks.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class EventPlane;

// From an answer back to the plane, which may be gone by then.
class ReplyPath final {
 public:
  explicit ReplyPath(EventPlane& plane) : plane_(&plane) {}
  void close();  // waits for answers that are on it; they must end by then

  // kInvalid: nothing was sent, and another answer may be.
  Result<void> answer(Asked& asked, BytesView params, BytesView payload, bool failed,
                      bool may_block);
  // Nobody here answers any more.
  void let_go(std::shared_ptr<Asked> asked);

 private:
  bool leads_home() const {
    return forks_ == transport::forks();
  }  // else the plane is the parent's

  const unsigned forks_ = transport::forks();
  transport::SharedMutex mutex_;
  EventPlane* plane_ HEADRACE_GUARDED_BY(mutex_);
};

class Answering final : public Replier, public Handling {
 public:
  Answering(std::shared_ptr<ReplyPath> back, std::shared_ptr<Asked> asked)
      : back_(std::move(back)), asked_(std::move(asked)) {}
  ~Answering() override;
  Answering(const Answering&) = delete;
  Answering& operator=(const Answering&) = delete;

  Result<void> reply(const ParamSet& params, BytesView payload) override;
  void keep() override;
  // The callback has ended. `failure`, if there is one, is the answer unless one was given. Waits
  // for a reply that is under way.
  void finish(const std::optional<std::string>& failure) override;
  bool is_late(Nanos takes) override;
  // Leaves the request to the reader of an EventQueue. The end of the callback then has no effect,
  // and a reply that finds no room waits in the node instead of blocking its caller.
  void defer() { deferred_ = true; }
  bool deferred() const { return deferred_; }

 private:
  Result<void> send(BytesView params, BytesView payload, bool failed) HEADRACE_REQUIRES(mutex_);

  const std::shared_ptr<ReplyPath> back_;
  transport::Mutex mutex_;
  std::shared_ptr<Asked> asked_ HEADRACE_GUARDED_BY(mutex_);  // null: it is over
  std::atomic<bool> kept_{false};
  std::atomic<bool> deferred_{false};
};

}  // namespace headrace::runtime
