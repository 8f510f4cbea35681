#include "tools/bench/gateway/http_link.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <array>
#include <stdexcept>

namespace headrace::bench {

HttpLink::HttpLink(const GatewayAccess& access)
    : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)),
      headers_(" HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + access.secret +
               "\r\nContent-Type: application/json\r\nContent-Length: ") {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(access.port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int on = 1;
  if (::setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
      ::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    throw std::runtime_error("cannot connect to the gateway");
}

std::string HttpLink::post(std::string_view path, std::string_view body) {
  std::string request = "POST ";
  request.append(path).append(headers_).append(std::to_string(body.size()));
  request.append("\r\n\r\n").append(body);
  for (std::string_view rest = request; !rest.empty();) {
    const auto sent = ::send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent <= 0) throw std::runtime_error("cannot send a request to the gateway");
    rest.remove_prefix(static_cast<std::size_t>(sent));
  }
  constexpr std::string_view kLengthHeader = "\r\nContent-Length: ";
  const std::string head = take_through("\r\n\r\n");
  std::string answer;
  if (const auto at = head.find(kLengthHeader); at != std::string::npos)
    answer = take(std::stoul(head.substr(at + kLengthHeader.size())));
  if (!head.starts_with("HTTP/1.1 200"))
    throw std::runtime_error("the gateway has refused a request: " + answer);
  return answer;
}

std::string HttpLink::read_lines() {
  std::string lines;
  while (!lines.ends_with('\n') || !received_.empty()) {
    const auto chunk_bytes = std::stoul(take_through("\r\n"), nullptr, 16);
    if (chunk_bytes == 0) throw std::runtime_error("the gateway has ended the stream");
    lines.append(take(chunk_bytes + 2), 0, chunk_bytes);
  }
  return lines;
}

void HttpLink::receive() {
  std::array<char, 65'536> buffer;
  const auto size = ::recv(socket_.get(), buffer.data(), buffer.size(), 0);
  if (size <= 0) throw std::runtime_error("the gateway has closed the connection");
  received_.append(buffer.data(), static_cast<std::size_t>(size));
}

std::string HttpLink::take(std::size_t bytes) {
  while (received_.size() < bytes) receive();
  std::string taken = received_.substr(0, bytes);
  received_.erase(0, bytes);
  return taken;
}

std::string HttpLink::take_through(std::string_view end) {
  while (received_.find(end) == std::string::npos) receive();
  return take(received_.find(end) + end.size());
}

}  // namespace headrace::bench
