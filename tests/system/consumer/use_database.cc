// Writes rows with the component database, and relays them.
//   use_database [URL]     The default is a temporary SQLite file.
// tests/python/database/test_database_cpp.py compares the rows with Python's.
#include <headrace/database.h>
#include <libpq-fe.h>
#include <sqlite3.h>

#include <cmath>
#include <iostream>
#include <thread>

namespace hr = headrace;
using namespace std::chrono_literals;

template <typename T>
void expect(const hr::Result<T>& result, hr::Code code) {
  if (result || result.error().code != code)
    throw std::runtime_error(result ? "an error was expected" : result.error().message);
}

hr::JobId write_rows(const hr::OutboxTable& table) {
  constexpr auto kInvalid = hr::Code::kInvalid;
  expect(table.add({.topic = "a b"}), kInvalid);
  expect(table.add({.topic = "a", .params = {{"text", "\xff"}}}), kInvalid);
  expect(table.add({.topic = "a", .level = hr::Level::kMemory}), kInvalid);
  expect(table.add({.topic = "a", .title = "\xff"}), kInvalid);
  expect(table.publish({.topic = "a", .local = true}), kInvalid);
  expect(table.publish({.topic = "a", .level = hr::Level::kMemory}), kInvalid);
  expect(table.add_workflow({{"a"}, {{{.topic = "b", .unique = "u"}}}}), kInvalid);

  const hr::WallTime time{4'102'444'800s};
  const hr::ParamSet typed{{"$own", hr::Blob{"\xff"}},
                           {"at", time},
                           {"ext", hr::Ext{5, "x"}},
                           {"list", hr::Value::Array{-INFINITY, hr::Blob{}, nullptr}}};
  table
      .add({.topic = "größe",
            .params = {{"$n", 1.0}, {"max", UINT64_MAX}, {"text", "é'\n"}},
            .payload = hr::Bytes("\0\xff", 2),
            .priority = 7,
            .not_before = time,
            .time_limit = 1500ms,
            .tags = {"a", "b"},
            .headers = {{"h", "v"}}})
      .value();
  table.publish({.topic = "paid", .params = typed, .headers = {{"h", "v"}}, .retain = true})
      .value();
  table
      .add_workflow({.job = {"root"},
                     .parts = {{{"left", typed}, {{{"leaf", {}, "x"}}}}, {{"right"}}},
                     .on_failure = hr::OnFailure::kStop,
                     .on_error = hr::JobSpec{"alarm"},
                     .delay = 2s})
      .value();
  return table.add({.topic = "last", .id = hr::JobId::from_halves(1, 2)}).value();
}

int main(int count, char** arguments) {
  std::string folder = std::filesystem::temp_directory_path() / "headrace-XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) return 1;
  const std::string url = count > 1 ? arguments[1] : "sqlite:" + folder + "/shop.db";
  sqlite3* file = nullptr;
  PGconn* server = url.starts_with("sqlite:") ? nullptr : PQconnectdb(url.c_str());
  if (server == nullptr) sqlite3_open(url.substr(7).c_str(), &file);
  const auto run = [&](const char* sql) {
    if (server != nullptr) return PQclear(PQexec(server, sql));
    sqlite3_exec(file, sql, nullptr, nullptr, nullptr);
  };
  if (server != nullptr) run("SET client_encoding = 'LATIN1'");

  const auto table = server != nullptr ? hr::OutboxTable(server) : hr::OutboxTable(file);
  expect(table.add({"early"}), hr::Code::kStore);
  if (file != nullptr) expect(hr::OutboxTable(file, "a.b").add({"a"}), hr::Code::kInvalid);
  table.create().value();
  run("BEGIN");
  table.add({"undone"}).value();
  run("ROLLBACK; BEGIN");
  const auto last = write_rows(table);
  run("COMMIT");
  {
    auto node = hr::Node::open({.data = folder + "/node"}).value();
    const auto relay = hr::DatabaseRelay::start(node, url, {.keep_sent = 1h}).value();
    for (int i = 0; i < 3000 && !node.jobs().get(last); ++i) std::this_thread::sleep_for(10ms);
    std::cout << node.jobs().get(last).value().id.hex() << '\n';
  }
  PQfinish(server);
  sqlite3_close(file);
  std::filesystem::remove_all(folder);
}
