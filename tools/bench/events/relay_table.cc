#include "tools/bench/events/relay_table.h"

#include <unistd.h>

#include <future>

#include "tools/bench/must.h"

namespace headrace::bench {

BenchTable::BenchTable(const std::string& url, const std::string& name, std::size_t batch)
    : source(must(database::to_source(url))),
      options{must(database::TableName::parse("headrace_bench_" + std::to_string(::getpid()) + "_" +
                                              name)),
              batch},
      writer_(must(source.connect())) {
  if (is_sqlite()) must(writer_->run("PRAGMA journal_mode = WAL", {}));
  for (const auto& sql : database::schema(source.dialect, options.table, false))
    must(writer_->run(sql, {}));
}

BenchTable::~BenchTable() {
  const auto& name = options.table;
  if (is_sqlite()) return;
  static_cast<void>(writer_->run(
      "DROP TABLE " + name.sql() + ", " + name.sql("_lease") + ", " + name.sql("_processed"), {}));
}

std::string BenchTable::payload(std::size_t size) const {
  const auto bytes = std::to_string(size);
  return is_sqlite() ? "zeroblob(" + bytes + ")" : "decode(repeat('00', " + bytes + "), 'hex')";
}

void BenchTable::insert(std::uint64_t first, std::uint64_t count, std::size_t size) {
  must(writer_->run("WITH RECURSIVE numbers (n) AS (SELECT " + std::to_string(first) +
                        " UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < " +
                        std::to_string(first + count) + ") INSERT INTO " + options.table.sql() +
                        " (topic, params, payload) SELECT '" + kRelayTopic +
                        R"(', '{"n":' || n || '}', )" + payload(size) + " FROM numbers",
                    {}));
}

BenchTable::Written BenchTable::write_concurrently(unsigned writers, Millis time,
                                                   std::size_t size) const {
  const auto sql = "INSERT INTO " + options.table.sql() + " (topic, payload) VALUES ('" +
                   kRelayTopic + "', " + payload(size) + ")";
  std::vector<std::unique_ptr<database::Database>> connections;
  while (connections.size() < writers) connections.push_back(must(source.connect()));
  const auto end = now_ns() + std::chrono::nanoseconds(time).count();
  std::atomic<std::uint64_t> rows{0}, in_time{0};
  const auto write = [&](database::Database* connection) {
    while (now_ns() < end) {
      const auto done = connection->run(sql, {});
      if (!done && done.error().message.ends_with("database is locked")) continue;
      must(done);
      ++rows;
      if (now_ns() < end) ++in_time;
    }
  };
  std::vector<std::future<void>> running;
  running.reserve(writers);
  for (const auto& connection : connections)
    running.push_back(std::async(std::launch::async, write, connection.get()));
  for (auto& one : running) one.get();
  return {rows, static_cast<double>(in_time) / std::chrono::duration<double>(time).count()};
}

}  // namespace headrace::bench
