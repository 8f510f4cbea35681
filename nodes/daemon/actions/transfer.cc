#include "nodes/daemon/actions/transfer.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "nodes/daemon/actions/proxy.h"
#include "nodes/daemon/secrets.h"
#include "nodes/daemon/actions/smtp_talk.h"
#include "nodes/daemon/actions/system_certificates.h"

namespace headrace::daemon {
namespace {

// A refused recipient does not end the mail of the others.
#if LIBCURL_VERSION_NUM >= 0x080200
constexpr auto kOthersGoOn = CURLOPT_MAIL_RCPT_ALLOWFAILS;
#else
constexpr auto kOthersGoOn = CURLOPT_MAIL_RCPT_ALLLOWFAILS;
#endif

class List final {
 public:
  explicit List(const std::vector<std::string>& lines) {
    for (const auto& line : lines) {
      auto* longer = curl_slist_append(list_, line.c_str());
      if (longer == nullptr) throw std::bad_alloc();
      list_ = longer;
    }
  }
  ~List() { curl_slist_free_all(list_); }
  List(const List&) = delete;
  List& operator=(const List&) = delete;
  curl_slist* get() const { return list_; }

 private:
  curl_slist* list_ = nullptr;
};

constexpr std::chrono::seconds kLongestPause{24 * 3600};  // that a server may ask for

std::size_t drop(char*, std::size_t size, std::size_t count, void*) { return size * count; }

std::size_t read_message(char* to, std::size_t size, std::size_t count, void* from) {
  auto& left = *static_cast<BytesView*>(from);
  const auto bytes = std::min(size * count, left.size());
  std::memcpy(to, left.data(), bytes);
  left.remove_prefix(bytes);
  return bytes;
}

int listen(CURL*, curl_infotype type, char* bytes, std::size_t size, void* to) {
  auto& talk = *static_cast<SmtpTalk*>(to);
  if (type == CURLINFO_HEADER_OUT) talk.sent({bytes, size});
  if (type == CURLINFO_HEADER_IN) talk.received({bytes, size});
  return 0;
}

// Empty: none, or it is no URL.
std::string part_of(const std::string& url, CURLUPart part) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts(curl_url(), curl_url_cleanup);
  char* text = nullptr;
  if (curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
      curl_url_get(parts.get(), part, &text, 0) != CURLUE_OK) {
    return {};
  }
  std::string found = text;
  curl_free(text);
  return found;
}

// For the end of a sentence.
std::string by_way_of(const std::string& proxy) {
  if (proxy.empty()) return {};
  const auto url = proxy.find("://") == std::string::npos ? "http://" + proxy : proxy;
  return " (by way of the proxy " + shown_url(url) + ")";
}

// libcurl quotes a proxy that it cannot parse, and cuts a long quotation short.
bool quotes_proxy(std::string_view text, const std::string& proxy) {
  return shown_url(proxy) != proxy && text.find(proxy.substr(0, 64)) != std::string_view::npos;
}

std::string proxy_to(const std::string& url) {
  const auto host = part_of(url, CURLUPART_HOST);
  if (is_this_machine(host)) return {};
  return proxy_for(part_of(url, CURLUPART_SCHEME), host, [](const std::string& name) {
    const char* value = std::getenv(name.c_str());
    return std::string(value == nullptr ? "" : value);
  });
}

// A server that is just starting, or ending, hangs up at any moment.
bool may_pass(CURLcode result) {
  switch (result) {
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_CONNECT:
    case CURLE_SSL_CONNECT_ERROR:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
    case CURLE_WEIRD_SERVER_REPLY:
    case CURLE_SEND_ERROR:
    case CURLE_RECV_ERROR:
    case CURLE_HTTP2:
    case CURLE_HTTP2_STREAM:
    case CURLE_PROXY:
    case CURLE_OUT_OF_MEMORY: return true;
    default: return false;
  }
}

// The system's authorities hold for an HTTPS proxy too. A `ca_file` replaces them for the server.
void set_authorities(CURL* curl, const std::string& ca_file) {
  char* built_in = nullptr;
  curl_easy_getinfo(curl, CURLINFO_CAINFO, &built_in);
  const auto system = find_system_certificates(built_in);
  if (system.file != nullptr || system.folders != nullptr) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, system.file);
    curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, system.file);
  }
  const char* folders = system.folders;
  if (folders == nullptr) curl_easy_getinfo(curl, CURLINFO_CAPATH, &folders);
  if (folders == nullptr) folders = "/etc/ssl/certs";  // The libcurl of a wheel has no default.
  curl_easy_setopt(curl, CURLOPT_CAPATH, folders);
  curl_easy_setopt(curl, CURLOPT_PROXY_CAPATH, folders);
  if (ca_file.empty()) return;
  curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file.c_str());
  curl_easy_setopt(curl, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
}

Error refusal(const SmtpTalk::Answer& answer) {
  // SMTP: from 500 on the server refuses for good.
  return {answer.status >= 500 ? Code::kInvalid : Code::kUnreachable,
          "the server answers " + answer.text};
}

}  // namespace

Transfer::Transfer() {
  // Once a process, before its first use; libcurl has no other way.
  static const CURLcode ready = curl_global_init(CURL_GLOBAL_ALL);
  if (ready == CURLE_OK) {
    connections_.reset(curl_multi_init());
    handle_.reset(curl_easy_init());
  }
  if (!handle_ || !connections_) throw std::bad_alloc();
}

void Transfer::Close::operator()(void* handle) const { curl_easy_cleanup(handle); }
void Transfer::CloseAll::operator()(void* connections) const { curl_multi_cleanup(connections); }

// As curl_easy_perform(), which looks for a request to stop once a second only.
int Transfer::run(const std::stop_token& stop) {
  auto* const connections = connections_.get();
  const std::stop_callback wake(stop, [connections] { curl_multi_wakeup(connections); });
  curl_multi_add_handle(connections, handle_.get());
  int running = 1;
  while (running > 0 && !stop.stop_requested()) {
    if (curl_multi_perform(connections, &running) != CURLM_OK) break;
    if (running > 0) curl_multi_poll(connections, nullptr, 0, 1000, nullptr);
  }
  int result = CURLE_ABORTED_BY_CALLBACK;
  int left = 0;
  while (const auto* ended = curl_multi_info_read(connections, &left)) {
    if (ended->msg == CURLMSG_DONE) result = ended->data.result;
  }
  curl_multi_remove_handle(connections, handle_.get());
  return result;
}

Result<void> Transfer::perform(const std::string& url, const std::string& proxy,
                               const std::stop_token& stop, Millis timeout) {
  auto* curl = handle_.get();
  std::array<char, CURL_ERROR_SIZE> why{};
  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why.data());
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, static_cast<long>(timeout.count()));
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, drop);
  curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);  // a lookup that hangs is left behind
  // This one or none, whatever the environment says.
  curl_easy_setopt(curl, CURLOPT_PROXY, proxy.c_str());
  curl_easy_setopt(curl, CURLOPT_NOPROXY, "");
  curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, std::exchange(stale_, false) ? 1L : 0L);
  const auto result = static_cast<CURLcode>(run(stop));
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, nullptr);
  if (result == CURLE_OK) return {};
  if (result == CURLE_ABORTED_BY_CALLBACK) return fail(Code::kClosed, "stopped");
  std::string text = why[0] != '\0' ? why.data() : curl_easy_strerror(result);
  if (result == CURLE_PEER_FAILED_VERIFICATION) text += "; to trust a private authority, set ca";
  if (result == CURLE_SSL_CACERT_BADFILE) {
    text += "; install the system's CA certificates, or name a PEM file in ca or SSL_CERT_FILE";
  }
  if (quotes_proxy(text, proxy)) text = "the proxy's URL is malformed or unsupported";
  return fail(result == CURLE_OPERATION_TIMEDOUT ? Code::kTimeout
              : may_pass(result)                 ? Code::kUnreachable
                                                 : Code::kInvalid,
              without_secrets(text) + by_way_of(proxy));
}

bool Transfer::reused_connection() const {
  long opened = 0;
  curl_easy_getinfo(handle_.get(), CURLINFO_NUM_CONNECTS, &opened);
  return opened == 0;
}

// A server says 408 or 421 when it closes an idle connection. libcurl takes such a connection for
// alive, since there is something to read, and takes these words for the answer to the next request.
Result<void> Transfer::post(const HttpPost& post, const std::stop_token& stop, Millis& pause) {
  auto done = try_post(post, stop, pause);
  return stale_ ? try_post(post, stop, pause) : done;
}

Result<std::vector<Refusal>> Transfer::send(const SmtpMail& mail, const std::stop_token& stop) {
  auto done = try_send(mail, stop);
  return stale_ ? try_send(mail, stop) : done;
}

Result<void> Transfer::try_post(const HttpPost& post, const std::stop_token& stop, Millis& pause) {
  auto* curl = handle_.get();
  const List headers(post.headers);
  curl_easy_reset(curl);
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "headrace");
  if (post.has_body) {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(post.body.size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, post.body.empty() ? "" : post.body.data());
  }
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, post.method.c_str());
  set_authorities(curl, post.ca_file);
  const auto proxy = proxy_to(post.url);
  const auto done = perform(post.url, proxy, stop, post.timeout);
  if (!done && done.error().code == Code::kClosed) return done;
  // Once there is a status it counts, however the rest of the answer ends.
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  if (status < 200) return done;
  if (status < 300) return {};
  stale_ = status == 408 && reused_connection();
  const char* elsewhere = nullptr;
  curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &elsewhere);
  const bool passes = status == 408 || status == 429 || status >= 500;
  curl_off_t seconds = 0;  // a date is counted from now
  curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &seconds);
  pause = std::chrono::seconds{std::clamp<curl_off_t>(seconds, 0, kLongestPause.count())};
  return fail(passes ? Code::kUnreachable : Code::kInvalid,
              "the server answers " + std::to_string(status) +
                  (elsewhere == nullptr ? "" : ": it redirects to " + shown_url(elsewhere)) +
                  by_way_of(proxy));
}

Result<std::vector<Refusal>> Transfer::try_send(const SmtpMail& mail, const std::stop_token& stop) {
  auto* curl = handle_.get();
  const List to(mail.to);
  BytesView left = mail.message;
  SmtpTalk talk;
  curl_easy_reset(curl);
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
  if (!mail.user.empty()) {
    curl_easy_setopt(curl, CURLOPT_USERNAME, mail.user.c_str());
    curl_easy_setopt(curl, CURLOPT_PASSWORD, mail.password.c_str());
  }
  const long tls = mail.tls == Tls::kOff   ? CURLUSESSL_NONE
                   : mail.tls == Tls::kTry ? CURLUSESSL_TRY
                                           : CURLUSESSL_ALL;
  curl_easy_setopt(curl, CURLOPT_USE_SSL, tls);
  if (mail.tls == Tls::kTry) {
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
  }
  set_authorities(curl, mail.ca_file);
  curl_easy_setopt(curl, CURLOPT_MAIL_FROM, mail.from.c_str());
  curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, to.get());
  curl_easy_setopt(curl, kOthersGoOn, 1L);
  curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
  curl_easy_setopt(curl, CURLOPT_READFUNCTION, read_message);
  curl_easy_setopt(curl, CURLOPT_READDATA, &left);
  curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L);  // to listen; nothing is printed
  curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, listen);
  curl_easy_setopt(curl, CURLOPT_DEBUGDATA, &talk);
  const auto url = (mail.tls_at_once ? "smtps://" : "smtp://") + mail.server;
  const auto done = perform(url, proxy_to(url), stop, mail.timeout);
  curl_easy_setopt(curl, CURLOPT_VERBOSE, 0L);  // the connection outlives `talk`
  if (!done && done.error().code == Code::kClosed) return fail(done.error());
  stale_ = !done && talk.recipients().empty() && talk.last().status == 421 && reused_connection();
  std::vector<Refusal> refused;
  for (std::size_t i = 0; i < std::min(talk.recipients().size(), mail.to.size()); ++i) {
    const auto& answer = talk.recipients()[i];
    if (answer.status >= 400) refused.push_back({mail.to[i], refusal(answer)});
  }
  if (done || refused.size() == mail.to.size()) return refused;
  if (talk.last().status >= 400) return fail(refusal(talk.last()));
  return fail(done.error());
}

Result<void> Transfer::check_url(const std::string& url) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts(curl_url(), curl_url_cleanup);
  const auto whole = curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0);
  if (whole != CURLUE_OK && url.find("://") != std::string::npos) {
    return fail(Code::kInvalid, curl_url_strerror(whole));
  }
  const auto scheme = part_of(url, CURLUPART_SCHEME);
  if (scheme == "http" || scheme == "https") return {};
  return fail(Code::kInvalid, "must begin with http:// or https://");
}

}  // namespace headrace::daemon
