#include "nodes/daemon/http/http_message.h"

#include <zlib.h>

#include <algorithm>
#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <limits>
#include <memory>
#include <set>
#include <utility>

namespace headrace::daemon {
namespace {

namespace http = boost::beast::http;
using RequestParser = http::request_parser<http::string_body>;

// A percent sign without two hexadecimal digits stays as it is.
std::string percent_decoded(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    unsigned char byte = 0;
    const bool is_escape =
        text.size() >= 3 && text.front() == '%' &&
        std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr == text.data() + 3;
    decoded += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return decoded;
}

// Removes the first part and its separator from `text`, and returns that part.
std::string_view take_until(std::string_view& text, char separator) {
  const auto part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), part.size() + 1));
  return part;
}

// A value may contain equals signs, as in `where=size=3`. An exact repetition counts once.
std::multimap<std::string, std::string> parse_query(std::string text) {
  std::ranges::replace(text, '+', ' ');
  std::multimap<std::string, std::string> query;
  std::set<std::string_view> seen;
  for (std::string_view rest = text; !rest.empty();) {
    auto parameter = take_until(rest, '&');
    if (parameter.empty() || !seen.insert(parameter).second) continue;
    const auto name = take_until(parameter, '=');
    query.emplace(percent_decoded(name), percent_decoded(parameter));
  }
  return query;
}

std::string only_header(const RequestParser::value_type& message, const char* name) {
  return message.count(name) == 1 ? std::string(message[name]) : "";
}

std::string in_lower_case(boost::beast::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

// Removes the scheme and the host from a target in absolute form, and returns the host.
std::optional<std::string> take_host(std::string_view& path) {
  const auto end = path.find("://");
  if (end == std::string_view::npos) return {};
  const auto scheme = in_lower_case({path.data(), end});
  if (scheme != "http" && scheme != "https") return {};
  path.remove_prefix(end + 3);
  std::string host(path.substr(0, path.find('/')));
  path = host.size() < path.size() ? path.substr(host.size()) : "/";
  return host;
}

HttpRequest request_of(const RequestParser::value_type& message) {
  std::string_view whole(message.target().data(), message.target().size());
  auto target = take_until(whole, '#');
  auto path = take_until(target, '?');
  const auto host = take_host(path);
  HttpRequest request{.is_post = message.method() == http::verb::post,
                      .path = percent_decoded(path),
                      .query = parse_query(std::string(target)),
                      .host = host ? *host : only_header(message, "Host"),
                      .authorization = only_header(message, "Authorization"),
                      .token = only_header(message, "Headrace-Token"),
                      .method = std::string(message.method_string())};
  for (const auto& field : message) {
    request.headers.emplace(in_lower_case(field.name_string()), std::string(field.value()));
  }
  return request;
}

bool accepts_gzip(const RequestParser::value_type& message) {
  auto codings = in_lower_case(message[http::field::accept_encoding]);
  std::erase_if(codings, [](char c) { return c == ' ' || c == '\t'; });
  for (std::string_view rest = codings; !rest.empty();) {
    auto weight = take_until(rest, ',');
    const auto coding = take_until(weight, ';');
    if (coding != "gzip" && coding != "x-gzip") continue;
    return !weight.starts_with("q=") || weight.find_first_not_of("0.", 2) != std::string_view::npos;
  }
  return false;
}

HttpResponse invalid_head_response() {
  return {400, "the request is not valid HTTP/1.1, or its headers are larger than " +
                   std::to_string(limits::kHttpRequestBytes) + " bytes\n"};
}

// Empty unless the head is valid as far as the limit, and goes on.
std::optional<HttpResponse> oversized_head_response(std::string_view received,
                                                    const RequestParser& parser,
                                                    boost::beast::error_code error) {
  if (parser.is_header_done() || error != http::error::need_more ||
      received.size() < limits::kHttpRequestBytes)
    return {};
  const auto limit = " too long; the limit for the URL and the headers together is " +
                     std::to_string(limits::kHttpRequestBytes) + " bytes\n";
  if (received.find('\n') >= limits::kHttpRequestBytes)
    return HttpResponse{414, "the URL is" + limit};
  return HttpResponse{431, "the headers are" + limit};
}

// A proxy in front of the server must not be able to disagree about the end of a request.
std::optional<HttpResponse> persistent_refusal_of(const RequestParser& parser,
                                                  boost::beast::error_code error) {
  if (!parser.is_header_done() || error) return invalid_head_response();
  const auto& message = parser.get();
  const bool is_http_11 = message.version() >= 11;
  if (const auto hosts = message.count(http::field::host); hosts > 1 || (hosts == 0 && is_http_11))
    return HttpResponse{400, "the request needs exactly one Host header\n"};
  const auto codings = message.count(http::field::transfer_encoding);
  const bool is_chunked =
      is_http_11 && boost::beast::iequals(message[http::field::transfer_encoding], "chunked");
  if (codings + message.count(http::field::content_length) <= 1 && (codings == 0 || is_chunked))
    return {};
  return HttpResponse{400,
                      "the length of the body is unclear; send either one Content-Length header, "
                      "or 'Transfer-Encoding: chunked' with HTTP/1.1\n"};
}

std::optional<HttpResponse> refusal_of(const RequestParser& parser, boost::beast::error_code error,
                                       std::size_t body_limit) {
  const auto& message = parser.get();
  const auto method = message.method();
  const bool posts = body_limit > 0;
  const bool takes_body = posts && method == http::verb::post;
  if (takes_body && (error == http::error::bad_content_length ||
                     message.count(http::field::transfer_encoding) > 0 ||
                     message.count(http::field::content_length) > 1)) {
    return HttpResponse{411, "a POST needs a valid Content-Length header\n"};
  }
  if (!parser.is_header_done() || error || method == http::verb::unknown)
    return invalid_head_response();
  if (takes_body && parser.content_length().value_or(0) > body_limit) {
    return HttpResponse{
        413, "the body is too large; the limit is " + std::to_string(body_limit) + " bytes\n"};
  }
  if (takes_body || method == http::verb::get || method == http::verb::head) return {};
  return HttpResponse{
      .status = 405,
      .body = posts ? "only GET, HEAD and POST are allowed\n" : "only GET and HEAD are allowed\n",
      .headers = {{"Allow", posts ? "GET, HEAD, POST" : "GET, HEAD"}}};
}

// Returns false and leaves `body` unchanged if zlib fails.
bool compress_with_gzip(std::string& body) {
  constexpr int kGzipFormat = MAX_WBITS + 16;
  constexpr int kMemoryLevel = 8;
  z_stream stream{};
  if (deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipFormat, kMemoryLevel,
                   Z_DEFAULT_STRATEGY) != Z_OK) {
    return false;
  }
  std::string compressed(deflateBound(&stream, body.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(body.data());
  stream.avail_in = static_cast<uInt>(body.size());
  stream.next_out = reinterpret_cast<Bytef*>(compressed.data());
  stream.avail_out = static_cast<uInt>(compressed.size());
  const bool finished = deflate(&stream, Z_FINISH) == Z_STREAM_END;
  if (finished) body.assign(compressed, 0, stream.total_out);
  deflateEnd(&stream);
  return finished;
}

// The names in strftime() would depend on the locale of a Python worker.
const char* current_http_date() {
  constexpr std::array kDays{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  constexpr std::array kMonths{"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                               "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  thread_local std::time_t formatted = -1;
  thread_local std::array<char, 80> text{};
  const auto now = std::time(nullptr);
  if (std::exchange(formatted, now) == now) return text.data();
  std::tm utc{};
  ::gmtime_r(&now, &utc);
  std::snprintf(text.data(), text.size(), "%s, %02d %s %d %02d:%02d:%02d GMT",
                kDays[static_cast<std::size_t>(utc.tm_wday)], utc.tm_mday,
                kMonths[static_cast<std::size_t>(utc.tm_mon)], utc.tm_year + 1900, utc.tm_hour,
                utc.tm_min, utc.tm_sec);
  return text.data();
}

// The status line, and all headers except the one that says where the body ends.
std::string begin_response(const HttpResponse& response, const HttpHead& head) {
  constexpr std::size_t kUsualHeadBytes = 512;
  std::string text;
  text.reserve(kUsualHeadBytes + response.body.size());
  const auto reason = http::obsolete_reason(static_cast<http::status>(response.status));
  text.append("HTTP/1.1 ").append(std::to_string(response.status)).append(" ");
  text.append(reason.data(), reason.size()).append("\r\n");
  const auto add = [&text](std::string_view name, std::string_view value) {
    text.append(name).append(": ").append(value).append("\r\n");
  };
  for (const auto& [name, value] : response.headers) add(name, value);
  add("Date", current_http_date());
  add("Cache-Control", "no-store");
  add("X-Content-Type-Options", "nosniff");
  add("Connection", head.keeps_alive ? "keep-alive" : "close");
  add("Content-Type", response.content_type);
  return text;
}

// Fills in what all servers read alike.
std::optional<HttpHead> parse_head(std::string_view received, RequestParser& parser,
                                   boost::beast::error_code& error) {
  // The parser runs once, when an empty line has come. So a slow client holds only its bytes.
  const auto text = received.substr(0, limits::kHttpRequestBytes);
  const bool has_empty_line =
      text.find("\n\r\n") != std::string_view::npos || text.find("\n\n") != std::string_view::npos;
  if (!has_empty_line && text.size() < limits::kHttpRequestBytes) return {};

  // The versions of Beast count differently, so its own limits must never apply.
  parser.header_limit(2 * limits::kHttpRequestBytes);
  parser.body_limit(std::numeric_limits<std::uint64_t>::max());
  HttpHead head;
  head.head_bytes = parser.put(boost::asio::const_buffer(text.data(), text.size()), error);
  const auto& message = parser.get();
  head.wants_body = message.method() != http::verb::head;
  if (!parser.is_header_done() || error) return head;

  head.request = request_of(message);
  head.body_bytes = static_cast<std::size_t>(parser.content_length().value_or(0));
  head.knows_chunks = message.version() >= 11;
  head.expects_continue =
      head.knows_chunks && boost::beast::iequals(message[http::field::expect], "100-continue");
  return head;
}

}  // namespace

std::optional<HttpHead> parse_http_head(std::string_view received, const HttpOptions& options) {
  RequestParser parser;
  boost::beast::error_code error;
  auto head = parse_head(received, parser, error);
  if (!head) return head;
  head->refusal = refusal_of(parser, error, options.body_bytes);
  if (head->refusal || !head->request.is_post) head->body_bytes = 0;
  head->accepts_gzip = !head->refusal && accepts_gzip(parser.get());
  return head;
}

std::optional<HttpHead> parse_persistent_http_head(std::string_view received) {
  RequestParser parser;
  boost::beast::error_code error;
  auto head = parse_head(received, parser, error);
  if (!head) return head;
  head->refusal = oversized_head_response(received, parser, error);
  if (!head->refusal) head->refusal = persistent_refusal_of(parser, error);
  head->has_chunked_body = !head->refusal && parser.chunked();
  head->keeps_alive = !head->refusal && parser.keep_alive();
  return head;
}

struct HttpChunkParser::Parser {
  RequestParser beast;
};

// Beast decodes chunks only after a head that announces them.
HttpChunkParser::HttpChunkParser() : parser_(std::make_unique<Parser>()) {
  constexpr std::string_view kHead = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  boost::beast::error_code error;
  parser_->beast.body_limit(std::numeric_limits<std::uint64_t>::max());
  parser_->beast.put(boost::asio::const_buffer(kHead.data(), kHead.size()), error);
}

HttpChunkParser::~HttpChunkParser() = default;

Result<bool> HttpChunkParser::parse(std::string& received, std::string& body) {
  // Beast 1.74 asserts that it gets this much of the last chunk. No valid rest is shorter.
  constexpr std::size_t kLastChunkBytes = 5;
  RequestParser& parser = parser_->beast;
  boost::beast::error_code error;
  std::string_view rest = received;
  parser.get().body().swap(body);
  while (!error && !parser.is_done() && rest.size() >= kLastChunkBytes) {
    const auto part = rest.substr(0, limits::kHttpRequestBytes);
    rest.remove_prefix(parser.put(boost::asio::const_buffer(part.data(), part.size()), error));
  }
  parser.get().body().swap(body);
  received.erase(0, received.size() - rest.size());
  if (!error || (error == http::error::need_more && received.size() < limits::kHttpRequestBytes))
    return parser.is_done();
  return fail(Code::kInvalid, "the chunks of the body are not valid HTTP/1.1");
}

std::string format_http_response(HttpResponse response, const HttpHead& head,
                                 const HttpOptions& options) {
  HttpHeaders& headers = response.headers;
  if (options.compress && head.accepts_gzip && compress_with_gzip(response.body))
    headers.emplace_back("Content-Encoding", "gzip");
  headers.insert(headers.end(), options.headers.begin(), options.headers.end());
  std::string text = begin_response(response, head);
  text.append("Content-Length: ").append(std::to_string(response.body.size())).append("\r\n\r\n");
  if (head.wants_body) text += response.body;
  return text;
}

std::string format_http_stream_head(const HttpResponse& response, const HttpHead& head) {
  return begin_response(response, head) +
         (head.knows_chunks ? "Transfer-Encoding: chunked\r\n\r\n" : "\r\n");
}

std::size_t append_http_chunk(std::string& output, std::string_view text) {
  std::array<char, 16> size{};
  output.reserve(output.size() + size.size() + text.size() + 4);
  output.append(size.data(), std::to_chars(size.begin(), size.end(), text.size(), 16).ptr);
  const auto position = output.append("\r\n").size();
  output.append(text).append("\r\n");
  return position;
}

}  // namespace headrace::daemon
