// ConnectionSocket: an accepted socket that never blocks, with or without TLS. Only the server's
// thread may use it, because OpenSSL can raise SIGPIPE, which that thread blocks.
//
// OpenSSL works directly on the descriptor. Asio's TLS stream would keep four buffers of 17 KiB for
// each idle connection.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "headrace/error.h"

namespace headrace::gateway {

using TlsContext = std::shared_ptr<SSL_CTX>;

// Reads PEM files. The certificate's chain may follow the certificate. Any thread. kInvalid.
Result<TlsContext> load_tls_context(const std::string& certificate_file,
                                    const std::string& key_file);

class ConnectionSocket final {
 public:
  // The caller owns `fd`. A null `context` means no TLS.
  ConnectionSocket(int fd, TlsContext context) : fd_(fd), awaited_tls_(std::move(context)) {}

  // Both return the count of bytes, which is 0 if the socket is not ready, or nothing at the end of
  // the connection. `buffer` must have room for a TLS record. Unsent bytes must be offered again.
  std::optional<std::size_t> receive(std::span<char> buffer);
  std::optional<std::size_t> send(std::string_view bytes);
  // After this call, receive() no longer decrypts.
  void end_output();
  // Makes the kernel discard the unsent bytes when the descriptor is closed.
  void reset_at_close() const;

  // Whether receive() can go on only when the socket is writable.
  bool receive_needs_room() const { return receive_needs_room_; }
  // Whether the client speaks plain HTTP to a port with TLS.
  bool lacks_tls() const { return lacks_tls_; }

 private:
  std::optional<std::size_t> tls_count(int result) const;

  const int fd_;
  TlsContext awaited_tls_;  // Until the first byte arrives.
  std::unique_ptr<SSL, void (*)(SSL*)> tls_{nullptr, SSL_free};
  bool receive_needs_room_ = false;
  bool lacks_tls_ = false;
};

}  // namespace headrace::gateway
