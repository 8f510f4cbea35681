#include "tools/gateway/http/connection.h"

#include <algorithm>

#include "headrace/limits/gateway.h"
#include "tools/cli/http_json.h"

namespace headrace::gateway {
namespace {

// A client that has closed its output has usually gone. A tool such as `nc` still reads, however.
constexpr Millis kHalfClosedTime{1'000};

// An idle connection keeps only small buffers.
void clear_buffer(std::string& buffer) {
  constexpr std::size_t kKeptBytes = 2 << 10;
  buffer.clear();
  if (buffer.capacity() > kKeptBytes) buffer.shrink_to_fit();
}

}  // namespace

void ConnectionContext::log_exception(const std::exception& exception) const {
  if (!options.log) return;
  options.log(LogCode::error("gateway.request_failed"),
              std::string("cannot answer an HTTP request: ") + exception.what());
}

void ConnectionContext::detach(ConnectionExchange& exchange) const {
  try {
    if (const auto closed = exchange.detach()) closed();
  } catch (const std::exception& exception) {
    log_exception(exception);
  }
}

Connection::Connection(std::uint64_t id, ConnectionSocket socket, ConnectionContext& context)
    : id_(id), socket_(std::move(socket)), context_(context) {
  enter(Phase::kIdle);
}

Connection::~Connection() {
  if (output_.empty()) {
    socket_.end_output();
  } else {
    socket_.reset_at_close();
  }
  context_.unread_bytes -= unread_bytes_;
  end_exchange();
}

void Connection::advance(bool reads) {
  try {
    if (reads || socket_.receive_needs_room()) receive();
    for (auto before = Phase::kEnded; phase_ != before;) {
      before = phase_;
      step();
    }
  } catch (const std::exception& exception) {
    context_.log_exception(exception);
    if (phase_ != Phase::kHandling && phase_ != Phase::kBody) return enter(Phase::kEnded);
    refuse(500, Code::kInternal, "the gateway could not answer; its log has the cause");
  }
}

void Connection::time_out() {
  if (phase_ != Phase::kHead && phase_ != Phase::kBody) return enter(Phase::kEnded);
  refuse(408, Code::kTimeout, "the request arrived too slowly, and has changed nothing");
}

// Reading goes on during an exchange, because only a read shows that the client has gone.
bool Connection::awaits_input() const {
  return !input_ended_ && !socket_.receive_needs_room() &&
         input_.size() < limits::kHttpRequestBytes;
}

void Connection::enter(Phase phase) {
  phase_ = phase;
  phase_began_ = Clock::now();
  switch (phase) {
    case Phase::kIdle: deadline_ = phase_began_ + limits::kGatewayIdleTime; break;
    case Phase::kHead: deadline_ = phase_began_ + limits::kGatewayHeadTime; break;
    case Phase::kHandling:
    case Phase::kStreaming: deadline_ = Clock::time_point::max(); break;
    default: deadline_ = phase_began_ + limits::kGatewayTransferLag;
  }
}

void Connection::count_progress(std::size_t bytes) {
  const Micros earned(bytes * std::micro::den / limits::kGatewayBytesPerSecond);
  deadline_ = std::min(deadline_ + earned, Clock::now() + limits::kGatewayTransferLag);
}

void Connection::receive() {
  const auto count = socket_.receive(context_.buffer);
  if (!count) {
    input_ended_ = true;
  } else if (phase_ != Phase::kStreaming && phase_ != Phase::kDraining) {
    input_.append(context_.buffer.data(), *count);
  }
}

void Connection::send() {
  while (sent_ < output_.size()) {
    const auto count = socket_.send(std::string_view(output_).substr(sent_));
    if (!count) return enter(Phase::kEnded);
    if (*count == 0) return;
    sent_ += *count;
    if (phase_ == Phase::kResponding) count_progress(*count);
    if (const auto end = std::min(sent_, text_end_); end > text_begin_)
      exchange_->count_sent(end - std::exchange(text_begin_, end));
  }
  clear_buffer(output_);
  sent_ = text_begin_ = text_end_ = 0;
}

void Connection::step() {
  if (phase_ != Phase::kEnded) send();
  switch (phase_) {
    case Phase::kIdle:
      // Some clients send a line end after a body.
      input_.erase(0, input_.find_first_not_of("\r\n"));
      if (!input_.empty()) return enter(Phase::kHead);
      [[fallthrough]];
    case Phase::kDraining:
      clear_buffer(input_);
      if (input_ended_) enter(Phase::kEnded);
      return;
    case Phase::kHead: return read_head();
    case Phase::kHandling:
      if (input_ended_) deadline_ = std::min(deadline_, Clock::now() + kHalfClosedTime);
      return follow_calls();
    case Phase::kBody:
      follow_calls();
      if (phase_ == Phase::kBody) read_body();
      return;
    case Phase::kStreaming: return input_ended_ ? enter(Phase::kEnded) : follow_calls();
    case Phase::kResponding:
      if (output_.empty()) end_response();
      return;
    case Phase::kEnded: return;
  }
}

void Connection::read_head() {
  constexpr char kTlsHandshake = 22;
  if (input_.front() == kTlsHandshake)
    return refuse(400, Code::kInvalid, "this port has no TLS; begin the URL with http://");
  auto head = daemon::parse_persistent_http_head(input_);
  if (!head) {
    if (input_ended_) refuse(400, Code::kInvalid, "the request is incomplete");
    return;
  }
  head_ = std::move(*head);
  if (socket_.lacks_tls())
    return refuse(400, Code::kInvalid, "this port needs TLS; begin the URL with https://");
  if (const auto& refusal = head_.refusal)
    return refuse(refusal->status, Code::kInvalid,
                  refusal->body.substr(0, refusal->body.find('\n')));
  input_.erase(0, head_.head_bytes);
  enter(Phase::kHandling);
  exchange_ = std::make_shared<ConnectionExchange>(std::move(head_.request), id_, context_.mailbox);
  context_.options.handler(exchange_);
}

void Connection::follow_calls() {
  auto calls = exchange_->take_calls(output_.empty());
  if (calls.response) return respond(std::move(*calls.response));
  if (calls.stream_type) begin_stream(std::move(*calls.stream_type));
  if (phase_ == Phase::kStreaming && !calls.text.empty()) send_text(calls.text);
  if (calls.ends_stream && phase_ != Phase::kResponding) return end_stream();
  if (calls.on_body && phase_ == Phase::kHandling) begin_body(std::move(calls.on_body));
}

void Connection::begin_body(std::function<void(std::string)> done) {
  if (!reserve_body(head_.body_bytes)) return;
  on_body_ = std::move(done);
  body_.reserve(head_.body_bytes);
  if (head_.has_chunked_body) chunks_.emplace();
  if (head_.expects_continue) output_ += daemon::kHttpContinue;
  enter(Phase::kBody);
}

void Connection::read_body() {
  const auto before = body_.size();
  if (chunks_) {
    const auto complete = chunks_->parse(input_, body_);
    if (!complete) return refuse(400, Code::kInvalid, complete.error().message);
    if (!reserve_body(body_.size())) return;
    head_.has_chunked_body = !*complete;
  } else {
    body_.append(input_, 0, head_.body_bytes);
    input_.erase(0, head_.body_bytes);
    head_.body_bytes -= body_.size() - before;
  }
  if (head_.has_chunked_body || head_.body_bytes > 0) {
    if (input_ended_) return refuse(400, Code::kInvalid, "the body is incomplete");
    return count_progress(body_.size() - before);
  }
  enter(Phase::kHandling);
  std::exchange(on_body_, {})(std::exchange(body_, {}));
}

// Refuses the request and returns false if its body may not grow to `bytes`.
bool Connection::reserve_body(std::size_t bytes) {
  if (bytes <= limits::kGatewaySmallBodyBytes) return true;
  if (bytes > limits::kGatewayBodyBytes) {
    refuse(413, Code::kInvalid,
           "the body is too large; the limit is " + std::to_string(limits::kGatewayBodyBytes) +
               " bytes");
    return false;
  }
  const auto total = context_.body_bytes - body_bytes_ + bytes;
  if (total > limits::kGatewayBodiesBytes) {
    refuse(429, Code::kFull, "the gateway is receiving too many large bodies; try again later");
    return false;
  }
  context_.body_bytes = total;
  body_bytes_ = bytes;
  return true;
}

void Connection::release_body() {
  context_.body_bytes -= std::exchange(body_bytes_, 0);
  on_body_ = nullptr;
  chunks_.reset();
  clear_buffer(body_);
}

void Connection::respond(HttpResponse response) {
  // The next request can follow an unread body only if all of that body is here already.
  if (head_.has_chunked_body || head_.body_bytes > input_.size()) head_.keeps_alive = false;
  input_.erase(0, head_.body_bytes);
  if (response.status == 429 || response.status == 503)
    response.headers.emplace_back("Retry-After", "1");
  ++context_.responses.at(static_cast<std::size_t>(response.status));
  auto text = daemon::format_http_response(std::move(response), head_, {.compress = false});
  output_ = output_.empty() ? std::move(text) : output_ + text;
  if (output_.size() > limits::kGatewaySmallBodyBytes) unread_bytes_ = output_.size();
  context_.unread_bytes += unread_bytes_;
  enter(Phase::kResponding);
  end_exchange();
}

void Connection::refuse(int status, Code code, std::string message) {
  head_.keeps_alive = false;
  respond(cli::error_response(status, {code, std::move(message)}));
}

void Connection::begin_stream(std::string content_type) {
  head_.keeps_alive = false;
  const HttpResponse response{200, "", std::move(content_type), {{"X-Accel-Buffering", "no"}}};
  output_ += daemon::format_http_stream_head(response, head_);
  ++context_.responses[200];
  release_body();
  clear_buffer(input_);
  enter(head_.wants_body ? Phase::kStreaming : Phase::kResponding);
  if (!head_.wants_body) end_exchange();
}

void Connection::send_text(std::string_view text) {
  text_begin_ = head_.knows_chunks ? daemon::append_http_chunk(output_, text)
                                   : output_.append(text).size() - text.size();
  text_end_ = text_begin_ + text.size();
  send();
}

void Connection::end_stream() {
  if (phase_ != Phase::kStreaming || text_begin_ < text_end_) return enter(Phase::kEnded);
  if (head_.knows_chunks) daemon::append_http_chunk(output_, "");
  enter(Phase::kResponding);
  end_exchange();
}

void Connection::end_exchange() {
  release_body();
  if (const auto exchange = std::exchange(exchange_, {})) context_.detach(*exchange);
}

void Connection::end_response() {
  context_.unread_bytes -= std::exchange(unread_bytes_, 0);
  if (!head_.keeps_alive) socket_.end_output();
  enter(head_.keeps_alive ? Phase::kIdle : Phase::kDraining);
  head_ = {};
}

}  // namespace headrace::gateway
