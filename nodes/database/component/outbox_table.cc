#include <libpq-fe.h>
#include <sodium.h>
#include <sqlite3.h>

#include "core/base/check.h"
#include "headrace/database.h"
#include "nodes/database/component/written.h"
#include "nodes/database/schema.h"

namespace headrace {
namespace {

using UserConnection = std::variant<sqlite3*, pg_conn*>;
// An empty value is NULL. The last value is binary, and the others are text.
using BoundValues = std::vector<std::string_view>;

Result<void> execute(sqlite3* handle, const std::string& sql, const BoundValues& values) {
  sqlite3_stmt* statement = nullptr;
  int code = sqlite3_prepare_v2(handle, sql.c_str(), -1, &statement, nullptr);
  const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owned(statement, sqlite3_finalize);
  for (int place = 0; const auto value : values) {
    const bool binary = ++place == std::ssize(values);
    if (code != SQLITE_OK || value.empty()) continue;
    const auto size = static_cast<int>(value.size());
    code = binary ? sqlite3_bind_blob(statement, place, value.data(), size, nullptr)
                  : sqlite3_bind_text(statement, place, value.data(), size, nullptr);
  }
  if (code == SQLITE_OK && sqlite3_step(statement) == SQLITE_DONE) return {};
  return fail(Code::kStore, std::string("the database: ") + sqlite3_errmsg(handle));
}

Result<void> execute(pg_conn* handle, const std::string& sql, const BoundValues& values) {
  std::vector<const char*> data;
  std::vector<int> sizes, binary(values.size(), 1);
  for (const auto value : values) {
    data.push_back(value.empty() ? nullptr : value.data());
    sizes.push_back(static_cast<int>(value.size()));
  }
  const std::unique_ptr<PGresult, void (*)(PGresult*)> answer(
      PQexecParams(handle, sql.c_str(), static_cast<int>(data.size()), nullptr, data.data(),
                   sizes.data(), binary.data(), 0),
      PQclear);
  if (PQresultStatus(answer.get()) == PGRES_COMMAND_OK) return {};
  const std::string text = PQerrorMessage(handle);
  return fail(Code::kStore, "the database: " + text.substr(0, text.find('\n')));
}

Result<void> execute(UserConnection to, const std::string& sql, const BoundValues& values) {
  if (std::visit([](auto* handle) { return handle == nullptr; }, to))
    return fail(Code::kInvalid, "the connection is null; open the database first");
  return std::visit([&](auto* handle) { return execute(handle, sql, values); }, to);
}

database::Dialect dialect_of(UserConnection connection) {
  using enum database::Dialect;
  return std::holds_alternative<sqlite3*>(connection) ? kSqlite : kPostgresql;
}

template <typename Id, typename Item>
Result<Id> insert_row(UserConnection to, const std::string& name, const Item& item,
                      std::optional<Id> id) {
  const auto table = database::TableName::parse(name);
  if (!table) return fail(table.error());
  if (auto good = database::check_name(dialect_of(to), *table); !good) return fail(good.error());
  HEADRACE_CHECK(sodium_init() >= 0);
  if (!id) randombytes_buf(&id.emplace(), sizeof(Id));
  const auto row = database::to_written(item, id->hex());
  if (!row) return fail(row.error());
  // Only the topic can be other than ASCII, and the session may have any client encoding.
  const char* topic = std::holds_alternative<sqlite3*>(to) ? "$3" : "convert_from($3, 'UTF8')";
  const auto sql = "INSERT INTO " + table->sql() + " (id, kind, topic, params, options, payload) " +
                   "VALUES ($1, $2, " + topic + ", $4, $5, $6)";
  return execute(to, sql, {row->id, row->kind, row->topic, row->params, row->options, row->payload})
      .map([&] { return *id; });
}

}  // namespace

Result<void> OutboxTable::create(bool notify) const {
  const auto dialect = dialect_of(connection_);
  const auto table = database::TableName::parse(name_);
  if (!table) return fail(table.error());
  auto done = database::check_name(dialect, *table);
  for (const auto& sql : database::creation(dialect, *table, notify)) {
    if (done) done = execute(connection_, sql, {});
  }
  return done;
}

Result<JobId> OutboxTable::add(const JobSpec& job) const {
  return insert_row(connection_, name_, job, job.id);
}

Result<JobId> OutboxTable::add_workflow(const Workflow& workflow) const {
  return insert_row(connection_, name_, workflow, workflow.job.id);
}

Result<EventId> OutboxTable::publish(const DurableEvent& event) const {
  return insert_row(connection_, name_, event, event.id);
}

}  // namespace headrace
