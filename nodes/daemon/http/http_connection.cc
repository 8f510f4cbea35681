#include "nodes/daemon/http/http_connection.h"

#include <sys/socket.h>

#include <cerrno>
#include <exception>

namespace headrace::daemon {

void HttpConnection::advance() {
  if (phase_ == Phase::kReading) {
    read();
  } else if (phase_ == Phase::kWriting) {
    write();
  } else if (phase_ == Phase::kDraining) {
    drain();
  }
}

void HttpConnection::respond(const HttpServer::Handler& handler) {
  try {
    response_ = format_http_response(head_.refusal ? *head_.refusal : handler(head_.request), head_,
                                     options_);
  } catch (const std::exception&) {
    response_ = format_http_response({500, "the server could not answer\n"}, head_, options_);
  }
  phase_ = Phase::kWriting;
  deadline_ = Clock::now() + limits::kHttpAnswerTime;
  write();
}

pollfd HttpConnection::awaited() const {
  return {socket_.get(), static_cast<short>(phase_ == Phase::kWriting ? POLLOUT : POLLIN), 0};
}

void HttpConnection::read() {
  const auto most = has_head_ ? head_.head_bytes + head_.body_bytes : limits::kHttpRequestBytes;
  if (!transport::tcp_receive(socket_, received_, most)) {
    head_.refusal = {400, has_head_ ? "the body is incomplete\n" : "the request is incomplete\n"};
    phase_ = received_.empty() ? Phase::kEnded : Phase::kReady;
    return;
  }
  if (!has_head_) {
    auto head = parse_http_head(received_, options_);
    if (!head) return;
    head_ = std::move(*head);
    has_head_ = true;
    if (head_.expects_continue && received_.size() < head_.head_bytes + head_.body_bytes)
      transport::tcp_send(socket_, kHttpContinue);
  }
  if (received_.size() < head_.head_bytes + head_.body_bytes) return;
  head_.request.body = received_.substr(head_.head_bytes, head_.body_bytes);
  phase_ = Phase::kReady;
}

void HttpConnection::write() {
  const auto sent =
      ::send(socket_.get(), response_.data() + sent_, response_.size() - sent_, MSG_NOSIGNAL);
  if (sent < 0) {
    if (errno != EAGAIN && errno != EINTR) phase_ = Phase::kEnded;
    return;
  }
  sent_ += static_cast<std::size_t>(sent);
  if (sent_ < response_.size()) return;
  std::string().swap(response_);
  ::shutdown(socket_.get(), SHUT_WR);
  phase_ = Phase::kDraining;
}

void HttpConnection::drain() {
  received_.clear();
  if (!transport::tcp_receive(socket_, received_, limits::kHttpRequestBytes))
    phase_ = Phase::kEnded;
}

}  // namespace headrace::daemon
