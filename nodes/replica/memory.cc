#include "nodes/replica/memory.h"

#include <utility>

#include "core/replica/phase_rules.h"

namespace headrace::hosting {
namespace {

constexpr Millis kSaveAgainAfter{2'000};

}  // namespace

Memory::Memory(Shared& shared) : shared_(shared), directory_(shared.setup.options.data) {
  take(directory_.remembered());
}

void Memory::take(std::optional<replica::Config> config) {
  config_ = std::move(config);
  hosted_.reset();
  if (!config_) return;
  shared_.set_name = config_->name;
  if (replica::hosts_use_set(config_->phase) && !retired_)
    hosted_ = HostedSet{config_->set, config_->name};
}

void Memory::follow(MonoTime now, const replica::Config* config) {
  if (config != nullptr && config_ != *config) {
    // After a power loss, a replica applies the last entries of its log again.
    const bool is_older = config_ && config_->set == config->set &&
                          config->phase == replica::Phase::kForming &&
                          config_->phase != replica::Phase::kForming;
    if (!is_older) {
      take(*config);
      save_at_ = now;
    }
  }
  if (!config_ || now < save_at_) return;
  save_at_ = kNever;
  shared_.task_thread.add([this, directory = directory_, saved = *config_,
                           mailbox = shared_.mailbox] {
    mailbox->post([this, done = directory.remember(saved)] {
      const bool failed_before = std::exchange(has_failed_, !done);
      if (done) return;
      save_at_ = boot_time() + kSaveAgainAfter;
      if (failed_before) return;
      shared_.note(LogCode::warning("replica.config_not_saved"),
                   "cannot save the list of hosts, and will try again: " + done.error().message);
    });
  });
}

void Memory::retire() {
  retired_ = true;
  hosted_.reset();
}

void Memory::clear() {
  retired_ = false;
  save_at_ = kNever;
  take({});
}

}  // namespace headrace::hosting
