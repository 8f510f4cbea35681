// Connection: the requests and responses of one socket, one exchange at a time. The server waits
// for the socket and for the deadline. Only the server's thread calls, and nothing blocks.
#pragma once

#include <array>
#include <chrono>
#include <exception>

#include "nodes/daemon/http/http_message.h"
#include "tools/gateway/http/connection_exchange.h"
#include "tools/gateway/http/connection_socket.h"

namespace headrace::gateway {

// What the connections of a server share.
struct ConnectionContext {
  ServerOptions options{};
  std::shared_ptr<ServerMailbox> mailbox = std::make_shared<ServerMailbox>();
  std::size_t body_bytes = 0;    // Of the large bodies that have no response yet.
  std::size_t unread_bytes = 0;  // Of the large responses that have not left yet.
  std::array<std::atomic<std::uint64_t>, 600> responses{};  // By status. Any thread may read.
  std::array<char, 64 << 10> buffer{};

  void log_exception(const std::exception& exception) const;
  // Ends `exchange`, and runs its callback from on_close() if that is due.
  void detach(ConnectionExchange& exchange) const;
};

class Connection final {
 public:
  using Clock = std::chrono::steady_clock;
  enum class Phase {
    kIdle,
    kHead,
    kHandling,
    kBody,
    kResponding,
    kStreaming,
    // Closing a socket with unread bytes resets the connection, and the client could then lose the
    // response. So the connection discards its input until the client closes.
    kDraining,
    kEnded,
  };

  Connection(std::uint64_t id, ConnectionSocket socket, ConnectionContext& context);
  ~Connection();

  // Reads once if `reads` is true, and then does all that is possible without waiting.
  void advance(bool reads);
  // Call this function after the deadline, and then advance().
  void time_out();

  bool awaits_input() const;
  bool awaits_room() const { return !output_.empty() || socket_.receive_needs_room(); }
  bool serves(const ConnectionExchange& exchange) const { return exchange_.get() == &exchange; }
  bool has_unread_response() const { return unread_bytes_ > 0; }
  Phase phase() const { return phase_; }
  Clock::time_point phase_began() const { return phase_began_; }
  Clock::time_point deadline() const { return deadline_; }

 private:
  void enter(Phase phase);
  void count_progress(std::size_t bytes);
  void receive();
  void send();
  void step();
  void read_head();
  void follow_calls();
  void begin_body(std::function<void(std::string)> done);
  void read_body();
  bool reserve_body(std::size_t bytes);
  void release_body();
  void respond(HttpResponse response);
  void refuse(int status, Code code, std::string message);
  void begin_stream(std::string content_type);
  void send_text(std::string_view text);
  void end_stream();
  void end_exchange();
  void end_response();

  const std::uint64_t id_;
  ConnectionSocket socket_;
  ConnectionContext& context_;
  Phase phase_ = Phase::kIdle;
  Clock::time_point phase_began_, deadline_;

  std::string input_;
  bool input_ended_ = false;
  daemon::HttpHead head_;  // Announces no body any more when the body has been read.
  std::shared_ptr<ConnectionExchange> exchange_;
  std::function<void(std::string)> on_body_;
  std::optional<daemon::HttpChunkParser> chunks_;
  std::string body_;

  std::string output_;
  std::size_t sent_ = 0;
  std::size_t text_begin_ = 0, text_end_ = 0;      // The unsent text of a stream, within `output_`.
  std::size_t body_bytes_ = 0, unread_bytes_ = 0;  // The shares of the counts in `context_`.
};

}  // namespace headrace::gateway
