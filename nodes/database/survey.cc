#include "nodes/database/survey.h"

#include "core/base/utf8.h"
#include "core/base/words.h"

namespace headrace::database {
namespace {

constexpr Millis kSurveyEvery{3'000};
constexpr Millis kForRestore{10'000};  // New tables would collide with those of a restore.

// Takes the quoted names of the lease and the table, and the table's name without the schema. Other
// names are selected as bytes, because they may be in any encoding.
constexpr const char* kFindings = R"(
  SELECT CASE WHEN id IS NOT NULL THEN 'yes' END AS present,
    CASE WHEN EXISTS (SELECT FROM pg_trigger WHERE tgrelid = id AND tgname = 'notify')
      THEN 'yes' END AS notifies,
    CASE WHEN row_security_active(id) AND (
      SELECT bool_or(polcmd = '*' AND pg_get_expr(polqual, id) = 'true') AND bool_and(polpermissive)
      FROM pg_policy WHERE polrelid = id AND EXISTS (
        SELECT FROM unnest(polroles) AS given_role
        WHERE CASE WHEN given_role = 0 THEN true ELSE pg_has_role(given_role, 'USAGE') END)
    ) IS NOT TRUE THEN 'yes' END AS secured,
    CASE WHEN current_schema() <> 'public' THEN 'yes' END AS own_path,
    CASE WHEN pg_relation_size(to_regclass(?)) = 0 THEN 'yes' END AS unused,
    (SELECT convert_to(string_agg(nspname, ', ' ORDER BY nspname), 'SQL_ASCII')
      FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
      WHERE relname = CAST(bare AS name) AND relkind IN ('r', 'p') AND relpersistence <> 't'
        AND c.oid IS DISTINCT FROM id) AS others
  FROM (SELECT CAST(to_regclass(?) AS oid) AS id, CAST(? AS text) AS bare) AS given)";

}  // namespace

Result<Survey::Findings> Survey::look(Connection& connection) const {
  if (connection.is_sqlite()) {
    return connection.run("SELECT name FROM sqlite_master WHERE name = ?", {name_.text()})
        .map([](const Rows& rows) { return Findings{.exists = !rows.empty()}; });
  }
  return connection.run(kFindings, {name_.sql("_lease"), name_.sql(), name_.bare()})
      .map([&](const Rows& rows) {
        const Cells& row = rows.at(0);
        return Findings{!row[0].empty(), !row[1].empty(),
                        !row[2].empty(), !row[3].empty(),
                        !row[4].empty(), name_.has_schema() ? "" : printable(row[5], 200)};
      });
}

std::string Survey::advice(const Findings& found) const {
  return "there is a table " + name_.text() + " in the schema " + found.others +
         ", which the relay's search_path does not lead to. Name the schema that the application "
         "writes to, as in table=\"" +
         found.others.substr(0, found.others.find(',')) + "." + name_.text() + "\"";
}

Result<void> Survey::prepare(Connection& connection, MonoTime now) {
  repeat_at_ = {};
  const auto found =
      check_name(connection.dialect(), name_).and_then([&] { return look(connection); });
  if (!found) return fail(found.error());
  if (!found->exists && has_existed_) {
    if (!missing_since_) missing_since_ = now;
    if (now - *missing_since_ < kForRestore) {
      return fail(Code::kStore, "the table is gone. A restore may be running, so the relay waits " +
                                    format_duration(kForRestore) + " before it creates a new one");
    }
  }
  return (found->exists ? Result<void>{} : create(connection, *found)).map([&] {
    has_existed_ = true;
    missing_since_.reset();
  });
}

// A search_path of its own says that the relay is meant for that schema, as with one schema for
// each tenant. Otherwise a second table would stay empty while the application fills the first.
Result<void> Survey::create(Connection& connection, const Findings& found) {
  if (!found.others.empty() && !found.own_path) return fail(Code::kStore, advice(found));
  for (const auto& sql : creation(connection.dialect(), name_, false)) {
    if (const auto done = connection.run(sql); !done) return fail(done.error());
  }
  note_(LogCode::info("relay.tables_created"),
        "the tables were not there, so the relay has created them");
  if (connection.is_in_memory()) {
    note_(LogCode::warning("relay.database_in_memory"),
          "the relay has opened an empty database in memory, which the application probably does "
          "not see. Use a file");
  }
  return {};
}

Result<void> Survey::repeat(Connection& connection, MonoTime now) {
  if (connection.is_sqlite() || now < repeat_at_) return {};
  repeat_at_ = now + kSurveyEvery;
  const auto found = look(connection);
  if (!found) return fail(found.error());
  if (found->row_security && !told_.row_security) {
    note_(LogCode::warning("relay.row_security"),
          "row-level security applies to the relay's role, so rows that a policy hides are never "
          "relayed. Give the role a policy FOR ALL USING (true), or BYPASSRLS");
  }
  if (!found->others.empty() && (!found->own_path || found->unused) && told_.others.empty())
    note_(LogCode::warning("relay.other_tables"), advice(*found));
  told_ = *found;
  return found->notifies ? connection.listen(name_) : Result<void>{};
}

}  // namespace headrace::database
