#include "tools/gateway/http/connection_socket.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <sys/socket.h>

#include <cerrno>
#include <system_error>

#include "core/base/utf8.h"
#include "nodes/trust/private_file.h"

namespace headrace::gateway {
namespace {

// The first error in OpenSSL's queue is the cause of the others.
tl::unexpected<Error> tls_failure(const std::string& subject, const std::string& advice) {
  const auto error = ERR_get_error();
  ERR_clear_error();
  const char* reason = ERR_reason_error_string(error);
  const auto why = ERR_SYSTEM_ERROR(error)
                       ? std::generic_category().message(ERR_GET_REASON(error))
                       : advice + " (OpenSSL: " + (reason != nullptr ? reason : "failed") + ")";
  return fail(Code::kInvalid, "cannot use " + subject + ": " + why);
}

// Without this callback, OpenSSL would ask on the terminal.
int refuse_passphrase(char*, int, int, void* asked) {
  if (asked != nullptr) *static_cast<bool*>(asked) = true;
  return -1;
}

std::optional<std::size_t> socket_count(ssize_t result) {
  if (result > 0) return static_cast<std::size_t>(result);
  if (result < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
  return {};
}

}  // namespace

Result<TlsContext> load_tls_context(const std::string& certificate_file,
                                    const std::string& key_file) {
  ERR_clear_error();
  TlsContext owner(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  SSL_CTX* context = owner.get();
  if (context == nullptr) return tls_failure("TLS", "check the file openssl.cnf");
  if (SSL_CTX_get_min_proto_version(context) < TLS1_2_VERSION)
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_default_passwd_cb(context, refuse_passphrase);

  const auto certificate = "the TLS certificate " + printable(certificate_file);
  if (SSL_CTX_use_certificate_chain_file(context, certificate_file.c_str()) != 1)
    return tls_failure(certificate, "give a PEM file with the certificate and then its chain");
  if (const auto key = runtime::PrivateFile::open(key_file, O_RDONLY | O_NONBLOCK)) {
    if (const auto hidden = key->check_hidden(); !hidden)
      return fail(Code::kInvalid, "cannot use the TLS key: " + hidden.error().message);
  }
  bool is_encrypted = false;
  SSL_CTX_set_default_passwd_cb_userdata(context, &is_encrypted);
  const int loaded = SSL_CTX_use_PrivateKey_file(context, key_file.c_str(), SSL_FILETYPE_PEM);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (loaded == 1 && SSL_CTX_check_private_key(context) == 1) return owner;
  return tls_failure("the TLS key " + printable(key_file),
                     is_encrypted ? "the key has a passphrase; remove it with `openssl pkey`"
                                  : "give a PEM file with the private key of " + certificate);
}

std::optional<std::size_t> ConnectionSocket::receive(std::span<char> buffer) {
  if (awaited_tls_) {
    char first = 0;
    const auto peeked = socket_count(::recv(fd_, &first, 1, MSG_PEEK));
    if (peeked != 1U) return peeked;
    lacks_tls_ = first >= 'A' && first <= 'Z';
    if (!lacks_tls_) {
      tls_.reset(SSL_new(awaited_tls_.get()));
      if (!tls_ || SSL_set_fd(tls_.get(), fd_) != 1) return {};
      SSL_set_accept_state(tls_.get());
    }
    awaited_tls_.reset();
  }
  if (!tls_) return socket_count(::recv(fd_, buffer.data(), buffer.size(), 0));
  ERR_clear_error();
  const auto count =
      tls_count(SSL_read(tls_.get(), buffer.data(), static_cast<int>(buffer.size())));
  receive_needs_room_ = count == 0U && SSL_want_write(tls_.get());
  return count;
}

std::optional<std::size_t> ConnectionSocket::send(std::string_view bytes) {
  if (!tls_) return socket_count(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
  ERR_clear_error();
  const auto record = bytes.substr(0, SSL3_RT_MAX_PLAIN_LENGTH);
  const auto count =
      tls_count(SSL_write(tls_.get(), record.data(), static_cast<int>(record.size())));
  // The client has stopped within a handshake message. Waiting for room would spin.
  if (count == 0U && SSL_want_read(tls_.get())) return {};
  return count;
}

void ConnectionSocket::end_output() {
  if (tls_) SSL_shutdown(tls_.get());
  tls_.reset();
  receive_needs_room_ = false;
  ::shutdown(fd_, SHUT_WR);
}

void ConnectionSocket::reset_at_close() const {
  const linger at_once{1, 0};
  ::setsockopt(fd_, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

std::optional<std::size_t> ConnectionSocket::tls_count(int result) const {
  if (result > 0) return static_cast<std::size_t>(result);
  const int error = SSL_get_error(tls_.get(), result);
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return 0;
  return {};
}

}  // namespace headrace::gateway
