// Reader: finds and reads the pending rows of an outbox table.
//
// Rows are found by their state, since numbers are not in the order of commits. See Horizon.
// One thread; all calls block, and fail as the Connection does.
#pragma once

#include <limits>
#include <optional>
#include <span>

#include "nodes/database/connection.h"
#include "nodes/database/row.h"

namespace headrace::database {

// The first pending rows, ordered by sequence number.
struct Batch {
  std::vector<Row> rows{};
  bool held = false;  // The next row waits for an older open transaction that writes to the table.
  bool more = false;  // The batch is full.
};

// How far a reader may go that does not start from the first row each time.
struct Horizon {
  Seq settled = std::numeric_limits<Seq>::min();  // No row up to this number can still commit.
  Seq next = settled;  // This number is settled once the transactions in `writers` have ended.
  Rows writers{};
};

class Reader final {
 public:
  struct First {
    std::optional<Seq> ready{};
    bool held = false;
  };

  // The rows in `but` are skipped, because they are relayed already or about to be.
  Reader(Connection& connection, const TableName& name, std::vector<RowKey> but = {})
      : connection_(connection), name_(name), but_(std::move(but)) {}

  Result<First> first();  // Does not read the row's contents.
  Result<Batch> batch(std::size_t most);
  Result<Batch> batch_between(Seq first, Seq last, std::size_t most) &&;
  Result<void> advance(Horizon& horizon);
  // Describes the open transaction that blocks a row.
  Result<std::string> oldest_writer();

 private:
  Result<Rows> poll(const std::string& columns, std::size_t most);
  std::string size_of(const std::string& column) const;
  std::string row_size() const;
  std::string contents(std::optional<std::size_t> most_bytes) const;
  Result<std::vector<Row>> read(std::span<const RowKey> rows);

  Connection& connection_;
  const TableName& name_;
  const std::vector<RowKey> but_;
  std::string range_;  // A further condition of poll().
};

}  // namespace headrace::database
