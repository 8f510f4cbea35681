// No callback is destroyed under the lock, because its captures may call the exchange.
#include "tools/gateway/connection_exchange.h"

namespace headrace::gateway {

void ConnectionExchange::read_body(std::function<void(std::string)> done) {
  transport::MutexLock lock(mutex_);
  if (is_detached_ || is_finished_ || is_stream_) return;
  calls_.on_body.swap(done);
  notify(lock);
}

void ConnectionExchange::respond(HttpResponse response) {
  transport::MutexLock lock(mutex_);
  if (is_detached_ || is_finished_ || is_stream_) return;
  is_finished_ = true;
  calls_.response = std::move(response);
  notify(lock);
}

void ConnectionExchange::begin_stream(std::string content_type) {
  transport::MutexLock lock(mutex_);
  if (is_detached_ || is_finished_ || is_stream_) return;
  is_stream_ = true;
  calls_.stream_type = std::move(content_type);
  notify(lock);
}

std::uint64_t ConnectionExchange::write(std::string_view text) {
  transport::MutexLock lock(mutex_);
  written_ += text.size();
  const auto end = written_;
  if (is_detached_ || is_finished_) return end;
  const bool is_first = calls_.text.empty();
  calls_.text += text;
  if (is_first) notify(lock);
  return end;
}

void ConnectionExchange::end_stream() {
  transport::MutexLock lock(mutex_);
  if (is_detached_ || is_finished_) return;
  is_finished_ = true;
  calls_.ends_stream = true;
  notify(lock);
}

void ConnectionExchange::on_close(std::function<void()> closed) {
  transport::MutexLock lock(mutex_);
  if (is_finished_) return;
  if (!is_detached_) return on_close_.swap(closed);
  const transport::MutexLock mailbox_lock(mailbox_->mutex);
  if (!mailbox_->post) return;
  on_close_.swap(closed);
  mailbox_->post(shared_from_this());
}

ConnectionExchange::Calls ConnectionExchange::take_calls(bool wants_text) {
  const transport::MutexLock lock(mutex_);
  is_notified_ = false;
  Calls calls = std::exchange(calls_, {});
  if (!is_stream_ || !(wants_text || calls.ends_stream)) calls_.text.swap(calls.text);
  return calls;
}

std::function<void()> ConnectionExchange::detach() {
  Calls discarded;
  std::function<void()> closed;
  const transport::MutexLock lock(mutex_);
  is_detached_ = true;
  std::swap(discarded, calls_);
  closed.swap(on_close_);
  if (is_finished_) return {};
  return closed;
}

// Releases `lock` first, so that the server's thread does not wake only to wait for the lock.
void ConnectionExchange::notify(transport::MutexLock& lock) {
  if (std::exchange(is_notified_, true)) return;
  const auto self = shared_from_this();
  lock.unlock();
  const transport::MutexLock mailbox_lock(mailbox_->mutex);
  if (mailbox_->post) mailbox_->post(self);
}

}  // namespace headrace::gateway
