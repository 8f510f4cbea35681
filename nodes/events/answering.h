// Answering: the reply of one callback to one request. The callback, or code to which it passes the
// event, may reply once, from any thread. After the callback has returned, a reply is too late
// unless the callback has called keep().
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "core/event/registration/asked.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/node.h"
#include "nodes/events/reading.h"
#include "transport/system/forks.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class EventPlane;

// Carries replies to the EventPlane, which may have been destroyed by then.
class ReplyPath final {
 public:
  explicit ReplyPath(EventPlane& plane) : plane_(&plane) {}
  void close();  // Waits for the replies in progress, which must be able to finish.

  // After kInvalid, nothing was sent, and the caller may send another reply.
  Result<void> answer(Asked& asked, BytesView params, BytesView payload, bool failed,
                      bool may_block);
  // Reports that this callback will not reply any more.
  void let_go(std::shared_ptr<Asked> asked);

 private:
  bool leads_home() const {
    return forks_ == transport::forks();
  }  // False in a forked child, where the EventPlane belongs to the parent.

  const unsigned forks_ = transport::forks();
  transport::SharedMutex mutex_;
  EventPlane* plane_ HEADRACE_GUARDED_BY(mutex_);
};

class Answering final : public Replier, public Handling {
 public:
  Answering(std::shared_ptr<ReplyPath> back, std::shared_ptr<Asked> asked)
      : back_(std::move(back)), expires_(asked->until), asked_(std::move(asked)) {}
  ~Answering() override;
  Answering(const Answering&) = delete;
  Answering& operator=(const Answering&) = delete;

  Result<void> reply(const ParamSet& params, BytesView payload) override;
  void keep() override;
  // Reports that the callback has ended. `failure`, if set, becomes the reply unless one was sent.
  // Waits for a reply in progress.
  void finish(const std::optional<std::string>& failure) override;
  bool is_late(Nanos takes) override;
  MonoTime expires() const override { return expires_; }
  // Leaves the request to the reader of an EventQueue. The end of the callback then has no effect,
  // and a reply that finds no room waits in the node instead of blocking its caller.
  void defer() { deferred_ = true; }
  bool deferred() const { return deferred_; }

 private:
  Result<void> send(BytesView params, BytesView payload, bool failed) HEADRACE_REQUIRES(mutex_);

  const std::shared_ptr<ReplyPath> back_;
  const MonoTime expires_;
  transport::Mutex mutex_;
  std::shared_ptr<Asked> asked_ HEADRACE_GUARDED_BY(mutex_);  // Null once the request is finished.
  std::atomic<bool> kept_{false};
  std::atomic<bool> deferred_{false};
};

}  // namespace headrace::runtime
