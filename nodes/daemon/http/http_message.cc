#include "nodes/daemon/http/http_message.h"

#include <zlib.h>

#include <algorithm>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <charconv>
#include <cstdint>
#include <limits>
#include <memory>
#include <set>
#include <utility>

namespace headrace::daemon {
namespace {

namespace http = boost::beast::http;
using HeadParser = http::request_parser<http::empty_body>;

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

std::string only_header(const HeadParser::value_type& message, const char* name) {
  return message.count(name) == 1 ? std::string(message[name]) : "";
}

HttpRequest request_of(const HeadParser::value_type& message) {
  std::string_view whole(message.target().data(), message.target().size());
  auto target = take_until(whole, '#');
  const auto path = take_until(target, '?');
  return {message.method() == http::verb::post,  percent_decoded(path),
          parse_query(std::string(target)),      only_header(message, "Host"),
          only_header(message, "Authorization"), only_header(message, "Headrace-Token")};
}

std::optional<HttpResponse> refusal_of(const HeadParser& parser, boost::beast::error_code error,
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
  if (!parser.is_header_done() || error || method == http::verb::unknown) {
    return HttpResponse{400, "the request is not valid HTTP/1.1, or its headers are larger than " +
                                 std::to_string(limits::kHttpRequestBytes) + " bytes\n"};
  }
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

}  // namespace

std::optional<HttpHead> parse_http_head(std::string_view received, const HttpOptions& options) {
  // The parser runs once, when an empty line has come. So a slow client holds only its bytes.
  const auto text = received.substr(0, limits::kHttpRequestBytes);
  const bool has_empty_line =
      text.find("\n\r\n") != std::string_view::npos || text.find("\n\n") != std::string_view::npos;
  if (!has_empty_line && text.size() < limits::kHttpRequestBytes) return {};

  // The versions of Beast count differently, so its own limits must never apply.
  HeadParser parser;
  parser.header_limit(2 * limits::kHttpRequestBytes);
  parser.body_limit(std::numeric_limits<std::uint64_t>::max());
  boost::beast::error_code error;
  HttpHead head;
  head.head_bytes = parser.put(boost::asio::const_buffer(text.data(), text.size()), error);
  const auto& message = parser.get();
  head.wants_body = message.method() != http::verb::head;
  head.refusal = refusal_of(parser, error, options.body_bytes);
  if (head.refusal) return head;

  head.request = request_of(message);
  if (head.request.is_post)
    head.body_bytes = static_cast<std::size_t>(parser.content_length().value_or(0));
  head.accepts_gzip = message[http::field::accept_encoding].find("gzip") != std::string_view::npos;
  return head;
}

std::string format_http_response(HttpResponse response, const HttpHead& head,
                                 const HttpOptions& options) {
  HttpHeaders& headers = response.headers;
  if (options.compress && head.accepts_gzip && compress_with_gzip(response.body))
    headers.emplace_back("Content-Encoding", "gzip");
  headers.insert(headers.end(), options.headers.begin(), options.headers.end());
  headers.insert(headers.end(), {{"Cache-Control", "no-store"},
                                 {"X-Content-Type-Options", "nosniff"},
                                 {"Connection", "close"},
                                 {"Content-Type", response.content_type},
                                 {"Content-Length", std::to_string(response.body.size())}});
  const auto reason = http::obsolete_reason(static_cast<http::status>(response.status));
  std::string text = "HTTP/1.1 " + std::to_string(response.status) + ' ';
  text.append(reason.data(), reason.size()).append("\r\n");
  for (const auto& [name, value] : headers) {
    text.append(name).append(": ").append(value).append("\r\n");
  }
  text += "\r\n";
  if (head.wants_body) text += response.body;
  return text;
}

}  // namespace headrace::daemon
