// ChannelSlot: holds the channel that a client uses now. A client with several endpoints replaces
// the channel, and has none while no node answers.
//
// Any thread may call wake(). All other functions are for the client's thread.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "transport/client_channel.h"

namespace headrace::client {

using Channel = std::unique_ptr<transport::ClientChannel>;

class ChannelSlot final {
 public:
  explicit operator bool() const { return channel_ != nullptr; }
  transport::ClientChannel* operator->() const { return channel_.get(); }

  // Returns the previous channel. Its destruction may block for up to 400 ms.
  Channel exchange(Channel next) {
    const std::lock_guard lock(mutex_);
    return std::exchange(channel_, std::move(next));
  }

  // Like ClientChannel::recv(). Without a channel, only waits for the timeout or for wake().
  Result<std::optional<transport::Frame>> recv(Millis timeout) {
    if (channel_) return channel_->recv(timeout);
    std::unique_lock lock(mutex_);
    woken_.wait_for(lock, timeout, [this] { return std::exchange(is_woken_, false); });
    return std::optional<transport::Frame>{};
  }

  void wake() {
    const std::lock_guard lock(mutex_);
    if (channel_) return channel_->wake();
    is_woken_ = true;
    woken_.notify_one();
  }

 private:
  std::mutex mutex_;
  std::condition_variable woken_;
  bool is_woken_ = false;
  Channel channel_;
};

}  // namespace headrace::client
