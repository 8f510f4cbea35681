#include <sqlite3.h>

#include "core/base/utf8.h"
#include "nodes/database/drivers.h"

namespace headrace::database {
namespace {

constexpr int kBusyMillis = 5'000;  // for another's transaction to end

class Sqlite final : public Database {
 public:
  static Result<std::unique_ptr<Database>> open(const std::string& file) {
    sqlite3* handle = nullptr;
    const int code = sqlite3_open_v2(file.c_str(), &handle,
                                     SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
    auto made = std::make_unique<Sqlite>(handle, file);
    if (code != SQLITE_OK) return fail(Code::kUnreachable, sqlite3_errstr(code));
    sqlite3_busy_timeout(handle, kBusyMillis);
    return made;
  }
  Sqlite(sqlite3* handle, std::string path)
      : handle_(handle, sqlite3_close), path_(std::move(path)) {}

  Dialect dialect() const override { return Dialect::kSqlite; }
  std::string path() const override { return path_; }

  Result<Rows> run(const std::string& sql, const Cells& texts) override {
    sqlite3_stmt* statement = nullptr;
    int code = sqlite3_prepare_v2(handle_.get(), sql.c_str(), -1, &statement, nullptr);
    const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owned(statement, sqlite3_finalize);
    for (int place = 0; const auto& text : texts) {
      if (code == SQLITE_OK)
        code = sqlite3_bind_text(statement, ++place, text.c_str(), -1, nullptr);
    }
    Rows rows;
    if (code == SQLITE_OK) {
      while ((code = sqlite3_step(statement)) == SQLITE_ROW) rows.push_back(cells_of(statement));
    }
    if (code != SQLITE_DONE) return fail(Code::kStore, sqlite3_errmsg(handle_.get()));
    if (sqlite3_column_count(statement) > 0) return rows;
    return Rows{{std::to_string(sqlite3_changes(handle_.get()))}};
  }

 private:
  static Cells cells_of(sqlite3_stmt* statement) {
    Cells cells(static_cast<std::size_t>(sqlite3_column_count(statement)));
    for (int column = 0; auto& cell : cells) {
      const void* bytes = sqlite3_column_type(statement, column) == SQLITE_BLOB
                              ? sqlite3_column_blob(statement, column)
                              : sqlite3_column_text(statement, column);
      const auto size = static_cast<std::size_t>(sqlite3_column_bytes(statement, column++));
      if (bytes != nullptr) cell.assign(static_cast<const char*>(bytes), size);
    }
    return cells;
  }

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> handle_;
  const std::string path_;
};

}  // namespace

Source sqlite_source(const std::string& target) {
  return {Dialect::kSqlite, "sqlite:" + printable(target),
          [target] { return Sqlite::open(sqlite_file(target)); }};
}

}  // namespace headrace::database
