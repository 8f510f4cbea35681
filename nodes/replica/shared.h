// Shared: what the parts of one Host have in common. Only the host's loop uses it.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "nodes/replica/boot_clock.h"
#include "nodes/replica/mailbox.h"
#include "nodes/replica/task_thread.h"
#include "nodes/runtime/hosting.h"

namespace headrace::hosting {

struct Shared {
  explicit Shared(runtime::HostParts parts)
      : setup(parts.setup),
        board(parts.board),
        mailbox(std::make_shared<Mailbox>(std::move(parts.post), std::move(parts.note))) {}

  const NodeId& host() const { return setup.identity.id; }
  void note(LogCode code, const std::string& text) const {
    mailbox->note(code, about_set(set_name, text));
  }
  // An operation has failed after its call was answered. The view shows the reason for a while.
  void operation_failed(std::string why) {
    failure = std::move(why);
    failure_shown_until = boot_time() + std::chrono::seconds{30};
  }

  const runtime::Setup& setup;
  const runtime::Board& board;
  const std::shared_ptr<Mailbox> mailbox;
  TaskThread task_thread;
  std::string set_name;  // Empty while the host knows no set.
  std::string failure;
  MonoTime failure_shown_until{};
};

}  // namespace headrace::hosting
