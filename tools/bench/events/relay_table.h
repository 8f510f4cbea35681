// BenchTable: a temporary outbox table, and the writers that fill it. Throws on failure.
#pragma once

#include "nodes/database/drivers.h"
#include "nodes/database/relay.h"

namespace headrace::bench {

inline constexpr const char* kRelayTopic = "bench.relay";

class BenchTable final {
 public:
  struct Written {
    std::uint64_t rows = 0;
    double per_s = 0;
  };

  BenchTable(const std::string& url, const std::string& name, std::size_t batch);
  ~BenchTable();
  BenchTable(const BenchTable&) = delete;
  BenchTable& operator=(const BenchTable&) = delete;

  // Inserts rows in one commit. `size` is that of each payload. Parameter `n` counts from `first`.
  void insert(std::uint64_t first, std::uint64_t count, std::size_t size);
  // Each writer has a connection, and commits one row without parameters at a time.
  Written write_concurrently(unsigned writers, Millis time, std::size_t size) const;

  const database::Source source;
  const database::RelayOptions options;

 private:
  bool is_sqlite() const { return source.dialect == database::Dialect::kSqlite; }
  std::string payload(std::size_t size) const;

  std::unique_ptr<database::Database> writer_;
};

}  // namespace headrace::bench
