// The transactional outbox: jobs and durable events that commit together with the data in your own
// SQLite or PostgreSQL database. See docs/guides/database-outbox.md.
//
// This header belongs to an optional component. Link headrace::database beside headrace::node, or
// headrace::database_shared beside headrace::shared. The pkg-config name is headrace-database. Your
// program must use the same SQLite library as the component, and no copy of its own.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "headrace/node.h"

struct sqlite3;
struct pg_conn;  // libpq calls this type PGconn.

namespace headrace {

// Writes rows through a connection that you own, and needs no node. No function begins or ends a
// transaction, so your own commit or rollback covers the row. Each function blocks for as long as
// the database takes, on a thread that may use the connection. libpq must not be in pipeline mode.
// - kInvalid: an argument is invalid. Nothing was sent to the database.
// - kStore: the statement failed. Roll your transaction back.
class OutboxTable {
 public:
  // `name` is NAME, or SCHEMA.NAME in PostgreSQL.
  explicit OutboxTable(std::variant<sqlite3*, pg_conn*> connection,
                       std::string name = "headrace_outbox")
      : connection_(connection), name_(std::move(name)) {}

  // Creates the tables unless they exist. `notify` adds the NOTIFY trigger of PostgreSQL.
  Result<void> create(bool notify = false) const;

  // Each of these writes one row, and returns the ID of the job, the root or the event. Durations
  // count from when the row is relayed. Level::kMemory and DurableEvent::local are invalid.
  Result<JobId> add(const JobSpec& job) const;
  Result<JobId> add_workflow(const Workflow& workflow) const;
  Result<EventId> publish(const DurableEvent& event) const;

 private:
  std::variant<sqlite3*, pg_conn*> connection_;
  std::string name_;
};

// What becomes of an event that matches no durable registration, and has no `require` of its own.
enum class NoDestination : std::uint8_t {
  kDrop,  // The event is lost.
  kWait,  // Its row stays in the table, and delays later rows.
  kDead,  // Its row becomes DEAD.
  kKeep,  // The node keeps the event until a registration matches.
};

// Which later rows a refused row delays: all rows, or the rows of its own destinations. Each queue
// is a destination, and all events together are one destination. With either order, a durable
// registration whose backlog is full delays only its own events.
enum class RelayOrder : std::uint8_t { kTable, kDestination };

// See docs/reference/database-outbox.md.
struct DatabaseRelayOptions {
  std::string table = "headrace_outbox";
  std::size_t batch = 1'000;  // The most rows that the node stores at once: 1 to 10,000.
  Millis lease{10'000};       // A standby relay takes over after this long: 200 ms to 1 h.
  Millis keep_sent{0};        // How long a relayed row stays in the table as SENT.
  NoDestination no_destination = NoDestination::kKeep;
  RelayOrder order = RelayOrder::kTable;
  std::optional<std::string> password_file{};  // PostgreSQL only. Read for each new connection.
};

// Moves committed rows from an outbox table to a node, with a thread and a connection of its own.
// The relay writes failures to the node's log and tries again. It ends when the node closes, and
// the Node may be moved or destroyed first. A forked child must not stop or destroy the relay.
class DatabaseRelay {
 public:
  // `url` is sqlite:FILE or postgresql://... Does not wait for the database. Keep the result,
  // because its destructor calls stop(). kInvalid: the URL or an option is invalid. kClosed.
  static Result<DatabaseRelay> start(Node& node, const std::string& url,
                                     const DatabaseRelayOptions& options = {});

  DatabaseRelay(DatabaseRelay&&) noexcept = default;
  DatabaseRelay& operator=(DatabaseRelay&&) noexcept = default;

  // Blocks until the current batch has ended and the lease is released. One thread at a time.
  void stop() { thread_.reset(); }

 private:
  explicit DatabaseRelay(std::shared_ptr<void> thread) : thread_(std::move(thread)) {}
  std::shared_ptr<void> thread_;
};

}  // namespace headrace
