// Transfer: HTTP and SMTP, by libcurl, which only transfer.cc knows.
//
// Owned by an action and used by its thread, which waits for each call. Connections are kept for
// the next one. If the server has closed a kept connection, the call is repeated at once on a new one.
// A request to stop ends it at once. Redirections are not followed. A proxy that the
// environment names is used, but never to this machine.
//
// Errors: kUnreachable and kTimeout may pass; kClosed if stopped; anything else would fail again.
// What they say names the proxy, if there is one, and holds no password.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace::daemon {

struct HttpPost {
  std::string url;  // http or https; may hold user and password
  std::vector<std::string> headers;
  BytesView body;
  Millis timeout{10'000};
  std::string method = "POST";
  bool has_body = true;
  std::string ca_file{};  // The only authorities to trust. Empty: those of the system.
};

// kTry: if the server can, and whoever it is: what could go in the clear needs no certificate.
enum class Tls : unsigned char { kOff, kTry, kRequired };

struct SmtpMail {
  std::string server;  // host:port
  bool tls_at_once = false;  // before a word is said, as at port 465
  std::string user, password;
  Tls tls = Tls::kTry;
  std::string from;
  std::vector<std::string> to;
  BytesView message;  // with its headers; lines end with CRLF
  Millis timeout{30'000};
  std::string ca_file{};  // The only authorities to trust. Empty: those of the system.
};

struct Refusal {
  std::string recipient;
  Error error;  // as the server said it
};

class Transfer final {
 public:
  Transfer();

  // When the server has answered 2xx. 408, 429 and 5xx may pass; `pause`: the time after which it
  // wants to be asked again, if it says so.
  Result<void> post(const HttpPost& post, const std::stop_token& stop, Millis& pause);
  // When the server has taken the mail for all recipients but these.
  Result<std::vector<Refusal>> send(const SmtpMail& mail, const std::stop_token& stop);

  // kInvalid for what is no URL of http or https.
  static Result<void> check_url(const std::string& url);

 private:
  struct Close {
    void operator()(void* handle) const;
  };
  struct CloseAll {
    void operator()(void* connections) const;
  };
  // Each makes one try, and sets `stale_`.
  Result<void> try_post(const HttpPost& post, const std::stop_token& stop, Millis& pause);
  Result<std::vector<Refusal>> try_send(const SmtpMail& mail, const std::stop_token& stop);
  bool reused_connection() const;
  Result<void> perform(const std::string& url, const std::string& proxy,
                       const std::stop_token& stop, Millis timeout);
  int run(const std::stop_token& stop);

  std::unique_ptr<void, CloseAll> connections_;
  std::unique_ptr<void, Close> handle_;  // goes first
  bool stale_ = false;  // the last try met a kept connection that the server had closed
};

}  // namespace headrace::daemon
