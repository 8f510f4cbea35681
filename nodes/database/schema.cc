#include "nodes/database/schema.h"

#include <map>

#include "core/base/utf8.h"
#include "core/base/words.h"

namespace headrace::database {
namespace {

constexpr std::size_t kNameBytes = 48;  // PostgreSQL cuts names at 63, and these get suffixes

// Without AUTOINCREMENT a number would come again, and a late mark would hit another row.
const std::vector<std::string> kSqliteSchema{
    R"(CREATE TABLE IF NOT EXISTS {lease} (
  one INTEGER PRIMARY KEY, holder TEXT NOT NULL, beat INTEGER NOT NULL, millis INTEGER NOT NULL))",
    R"(CREATE TABLE IF NOT EXISTS {processed} (
  id TEXT NOT NULL, consumer TEXT NOT NULL DEFAULT '', at TEXT NOT NULL DEFAULT ({now}),
  PRIMARY KEY (id, consumer)) WITHOUT ROWID)",
    R"(CREATE TABLE IF NOT EXISTS {outbox} (
  seq INTEGER PRIMARY KEY AUTOINCREMENT,
  state TEXT NOT NULL DEFAULT 'PENDING',
  id TEXT NOT NULL DEFAULT (lower(hex(randomblob(16)))),
  kind TEXT NOT NULL DEFAULT 'event',
  topic TEXT NOT NULL, params TEXT, options TEXT, payload BLOB,
  created TEXT NOT NULL DEFAULT ({now}), marked TEXT, error TEXT,
  UNIQUE (state, seq)))"};

const std::vector<std::string> kPostgresqlSchema{
    R"(CREATE TABLE IF NOT EXISTS {lease} (
  one integer PRIMARY KEY, holder text NOT NULL, beat bigint NOT NULL, millis bigint NOT NULL))",
    R"(CREATE TABLE IF NOT EXISTS {processed} (
  id text NOT NULL, consumer text NOT NULL DEFAULT '', at timestamptz NOT NULL DEFAULT {now},
  PRIMARY KEY (id, consumer)))",
    R"(CREATE TABLE IF NOT EXISTS {outbox} (
  seq bigint GENERATED ALWAYS AS IDENTITY,
  xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
  state text COLLATE "C" NOT NULL DEFAULT 'PENDING',
  id text NOT NULL DEFAULT replace(CAST(gen_random_uuid() AS text), '-', ''),
  kind text NOT NULL DEFAULT 'event',
  topic text NOT NULL, params text, options text, payload bytea,
  created timestamptz NOT NULL DEFAULT {now}, marked timestamptz, error text,
  PRIMARY KEY (state, seq)))"};

const std::vector<std::string> kPostgresqlTrigger{
    R"(CREATE OR REPLACE FUNCTION {notify}() RETURNS trigger LANGUAGE plpgsql
  AS $$ BEGIN PERFORM pg_notify(TG_TABLE_NAME, ''); RETURN NULL; END $$)",
    "CREATE TRIGGER notify AFTER INSERT ON {outbox} EXECUTE FUNCTION {notify}()"};

// PL/pgSQL that runs `statements` if `missing` holds. CREATE TABLE IF NOT EXISTS is not safe
// against a concurrent one without the lock.
std::string unless_there(const std::string& missing, const std::vector<std::string>& statements) {
  auto sql = "IF " + missing +
             " THEN PERFORM pg_advisory_xact_lock(hashtext('{outbox}')); END IF;\n" + "IF " +
             missing + " THEN\n";
  for (const auto& statement : statements) sql += statement + ";\n";
  return sql + "END IF;\n";
}

std::vector<std::string> filled_in(std::vector<std::string> statements, Dialect dialect,
                                   const TableName& name) {
  const std::map<std::string, std::string> words{{"{outbox}", name.sql()},
                                                 {"{lease}", name.sql("_lease")},
                                                 {"{processed}", name.sql("_processed")},
                                                 {"{notify}", name.sql("_notify")},
                                                 {"{now}", sql_now(dialect)}};
  for (auto& sql : statements) {
    for (const auto& [word, meaning] : words) {
      for (auto at = sql.find(word); at != std::string::npos; at = sql.find(word))
        sql.replace(at, word.size(), meaning);
    }
  }
  return statements;
}

bool is_plain(std::string_view word) {
  return !word.empty() && word.size() <= kNameBytes && (word[0] < '0' || word[0] > '9') &&
         word.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
}

}  // namespace

Result<TableName> TableName::parse(std::string_view text) {
  const auto dot = text.find('.');
  if (!is_plain(text.substr(0, dot)) || !is_plain(text.substr(dot + 1))) {
    return fail(Code::kInvalid,
                "table " + shown(text) + ": give NAME or SCHEMA.NAME, each up to " +
                    std::to_string(kNameBytes) +
                    " lower-case letters, digits and `_`, not starting with a digit");
  }
  TableName name;
  name.text_ = text;
  return name;
}

std::string TableName::sql(std::string_view suffix) const {
  auto quoted = '"' + text_ + std::string(suffix) + '"';
  const auto dot = quoted.find('.');
  return dot == std::string::npos ? quoted : quoted.replace(dot, 1, "\".\"");
}

Result<void> check_name(Dialect dialect, const TableName& name) {
  if (dialect != Dialect::kSqlite || !name.has_schema()) return {};
  return fail(Code::kInvalid, "table " + shown(name.text()) +
                                  ": SQLite table names have no schema; give only NAME");
}

std::vector<std::string> schema(Dialect dialect, const TableName& name, bool notify) {
  if (dialect == Dialect::kSqlite) return filled_in(kSqliteSchema, dialect, name);
  auto statements = kPostgresqlSchema;
  if (notify)
    statements.insert(statements.end(), kPostgresqlTrigger.begin(), kPostgresqlTrigger.end());
  return filled_in(std::move(statements), dialect, name);
}

std::vector<std::string> creation(Dialect dialect, const TableName& name, bool notify) {
  if (dialect == Dialect::kSqlite) return schema(dialect, name, notify);
  auto body = unless_there("to_regclass('{outbox}') IS NULL", kPostgresqlSchema);
  if (notify) {
    body += unless_there(
        "NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = to_regclass('{outbox}') AND tgname = "
        "'notify')",
        kPostgresqlTrigger);
  }
  return filled_in({"DO $do$ BEGIN\n" + body + "END $do$"}, dialect, name);
}

const char* sql_now(Dialect dialect) {
  return dialect == Dialect::kSqlite ? "strftime('%Y-%m-%d %H:%M:%f', 'now')" : "now()";
}

// Whole numbers only: the program's locale may have a decimal comma.
std::string sql_ago(Dialect dialect, Millis span) {
  const auto millis = std::to_string(std::min(span, kLongestDuration).count());
  if (dialect == Dialect::kPostgresql) return "now() - " + millis + " * interval '1 millisecond'";
  return "strftime('%Y-%m-%d %H:%M:%f', 'now', (-" + millis + " / 1000.0) || ' seconds')";
}

}  // namespace headrace::database
