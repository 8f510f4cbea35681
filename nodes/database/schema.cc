#include "nodes/database/schema.h"

#include <map>

#include "core/base/utf8.h"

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

// One statement, so that nobody finds the outbox without its trigger, and one at a time.
const std::vector<std::string> kPostgresqlSchema{R"(DO $do$ BEGIN
PERFORM pg_advisory_xact_lock(hashtext('{outbox}'));
IF to_regclass('{outbox}') IS NOT NULL THEN RETURN; END IF;
CREATE TABLE IF NOT EXISTS {lease} (
  one integer PRIMARY KEY, holder text NOT NULL, beat bigint NOT NULL, millis bigint NOT NULL);
CREATE TABLE IF NOT EXISTS {processed} (
  id text NOT NULL, consumer text NOT NULL DEFAULT '', at timestamptz NOT NULL DEFAULT {now},
  PRIMARY KEY (id, consumer));
CREATE TABLE {outbox} (
  seq bigint GENERATED ALWAYS AS IDENTITY,
  xid xid8 NOT NULL DEFAULT pg_current_xact_id(),
  state text COLLATE "C" NOT NULL DEFAULT 'PENDING',
  id text NOT NULL DEFAULT replace(gen_random_uuid()::text, '-', ''),
  kind text NOT NULL DEFAULT 'event',
  topic text NOT NULL, params text, options text, payload bytea,
  created timestamptz NOT NULL DEFAULT {now}, marked timestamptz, error text,
  PRIMARY KEY (state, seq));
CREATE OR REPLACE FUNCTION {notify}() RETURNS trigger LANGUAGE plpgsql
  AS $$ BEGIN PERFORM pg_notify(TG_TABLE_NAME, ''); RETURN NULL; END $$;
CREATE TRIGGER notify AFTER INSERT ON {outbox} EXECUTE FUNCTION {notify}();
END $do$)"};

bool is_plain(std::string_view word) {
  return !word.empty() && word.size() <= kNameBytes && (word[0] < '0' || word[0] > '9') &&
         word.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
}

}  // namespace

Result<TableName> TableName::parse(std::string_view text) {
  const auto dot = text.find('.');
  if (!is_plain(text.substr(0, dot)) || !is_plain(text.substr(dot + 1))) {
    return fail(Code::kInvalid, "table " + shown(text) + ": give NAME or SCHEMA.NAME, each up to " +
                                    std::to_string(kNameBytes) +
                                    " small letters, digits and `_`, and no digit first");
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

Result<std::vector<std::string>> schema(Dialect dialect, const TableName& name) {
  if (dialect == Dialect::kSqlite && name.bare() != name.text())
    return fail(Code::kInvalid, "table " + shown(name.text()) + ": in SQLite give no schema");
  const std::map<std::string, std::string> words{{"{outbox}", name.sql()},
                                                 {"{lease}", name.sql("_lease")},
                                                 {"{processed}", name.sql("_processed")},
                                                 {"{notify}", name.sql("_notify")},
                                                 {"{now}", sql_now(dialect)}};
  auto statements = dialect == Dialect::kSqlite ? kSqliteSchema : kPostgresqlSchema;
  for (auto& sql : statements) {
    for (const auto& [word, meaning] : words) {
      for (auto at = sql.find(word); at != std::string::npos; at = sql.find(word))
        sql.replace(at, word.size(), meaning);
    }
  }
  return statements;
}

const char* sql_now(Dialect dialect) {
  return dialect == Dialect::kSqlite ? "strftime('%Y-%m-%d %H:%M:%f', 'now')" : "now()";
}

const char* sql_ago(Dialect dialect) {
  return dialect == Dialect::kSqlite ? "strftime('%Y-%m-%d %H:%M:%f', 'now', -? || ' seconds')"
                                     : "now() - CAST(? AS float8) * interval '1 second'";
}

}  // namespace headrace::database
