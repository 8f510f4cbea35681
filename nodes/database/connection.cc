#include "nodes/database/connection.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>

#include "core/base/utf8.h"
#include "nodes/threads/clock.h"

namespace headrace::database {
namespace {

constexpr Micros kSqliteRetry{500};     // The pause while another connection has the lock.
constexpr Millis kLockPatience{4'000};  // A longer wait for a lock fails, and is logged.

// set_config(..., true) is SET LOCAL. The planner's statistics are of no use for a table that is
// nearly always empty and sometimes large. A mark that is lost in a crash only repeats a row, so
// the relay's commits need not wait for the disk.
std::string local_settings(Millis timeout) {
  std::string sql = "SELECT set_config('lock_timeout', '" + std::to_string(kLockPatience.count()) +
                    "', true), set_config('statement_timeout', '" +
                    std::to_string(timeout.count()) + "', true)";
  for (const char* name :
       {"enable_seqscan", "enable_bitmapscan", "enable_sort", "jit", "synchronous_commit"})
    sql.append(", set_config('").append(name).append("', 'off', true)");
  return sql;
}

}  // namespace

std::int64_t to_number(const std::string& cell) { return std::strtoll(cell.c_str(), nullptr, 10); }

Connection::Connection(std::unique_ptr<Database> database, Watchdog& watchdog, FileWatch& files)
    : database_(std::move(database)), watchdog_(watchdog), files_(files) {
  if (const int socket = database_->socket(); socket >= 0)
    socket_ = ::fcntl(socket, F_DUPFD_CLOEXEC, 0);
}

Connection::~Connection() {
  const auto close = [&] {
    static_cast<void>(watchdog_.watch("its connection to close", socket_, [&] {
      database_.reset();
      return Result<void>{};
    }));
  };
  if (has_file_) {
    files_.close_safely(close, runtime::mono_now());
  } else {
    close();
  }
  if (socket_ >= 0) ::close(socket_);
}

Result<void> Connection::set_up(Millis timeout) {
  return is_sqlite() ? set_up_sqlite() : set_up_postgresql(timeout);
}

Result<void> Connection::set_up_sqlite() {
  const auto mode = run("PRAGMA busy_timeout = 0").and_then([&](const Rows&) {
    return run("PRAGMA journal_mode");
  });
  if (!mode) return fail(mode.error());
  if (*mode == Rows{{"wal"}}) {  // In other journal modes, NORMAL could corrupt the file.
    if (const auto set = run("PRAGMA synchronous = NORMAL"); !set) return fail(set.error());
  }
  return run("PRAGMA database_list").map([&](const Rows& databases) {
    const auto& file = databases.at(0).at(2);
    has_file_ = !file.empty();
    if (has_file_) files_.opened(file, database_->path(), runtime::mono_now());
  });
}

Result<void> Connection::set_up_postgresql(Millis timeout) {
  database_->begin_with(local_settings(timeout));
  return run("SELECT current_setting('server_encoding') AS server, "
             "current_setting('client_encoding') AS client, CAST(pg_backend_pid() AS text) AS pid")
      .map([&](const Rows& rows) {
        const Cells& row = rows.at(0);
        if (row[0] != "UTF8" || row[1] != "UTF8")
          convert_to_ = row[0] == "SQL_ASCII" ? "SQL_ASCII" : "UTF8";
        direct_ = to_number(row[2]) == database_->backend_pid();
      });
}

// SQLite's own busy handler sleeps ever longer, and so hardly finds a gap between the commits of a
// busy application.
Result<Rows> Connection::run(const std::string& sql, const Cells& texts) {
  const char* what = is_sqlite() ? "a statement of SQLite to finish"
                                 : "an answer from the database server or its pooler";
  for (const auto end = runtime::mono_now() + kLockPatience;;) {
    auto rows = watchdog_.watch(what, socket_, [&] { return database_->run(sql, texts); });
    const bool locked =
        !rows && is_sqlite() && rows.error().message.ends_with("database is locked");
    if (!locked || runtime::mono_now() > end) return rows;
    std::this_thread::sleep_for(kSqliteRetry);
  }
}

Result<void> Connection::listen(const TableName& table) {
  if (!direct_ || std::exchange(listening_, true)) return {};
  return run("LISTEN \"" + table.bare() + '"').map([](const Rows&) {});
}

Result<void> Connection::wait(Millis time) {
  if (listening_) return database_->notified(time).map([](bool) {});
  std::this_thread::sleep_for(time);
  return {};
}

Result<void> Connection::check_file() {
  using Change = FileWatch::Change;
  const auto now = runtime::mono_now();
  const Change change = has_file_ ? files_.look(now) : Change::kNone;
  if (change == Change::kReplaced || change == Change::kOverwritten)
    return fail(Code::kStore, "the file was replaced or removed, so the relay opens it again");
  // A copy over the file may have the same change counter, by which SQLite trusts its cache.
  const auto drop_cache = [&] { return run("PRAGMA shrink_memory").map([](const Rows&) {}); };
  if (change == Change::kWritten) return drop_cache();
  if (!has_file_ || !files_.wants_checkpoint(now)) return {};
  // This connection keeps the log alive when the application has stopped. Pages that are left in
  // the log would be mixed into a backup that is copied over the file. PASSIVE blocks nobody.
  return run("PRAGMA wal_checkpoint(PASSIVE)").and_then([&](const Rows& rows) {
    const Cells& counts = rows.at(0);  // busy, pages in the log, pages copied
    files_.checkpointed(counts[0] == "0" && counts[1] == counts[2], now);
    return drop_cache();  // The watch would mistake a concurrent restore for the checkpoint.
  });
}

std::string Connection::utf8_of(const std::string& column) const {
  if (convert_to_.empty()) return column;
  return "convert_to(" + column + ", '" + convert_to_ + "')";
}

std::string Connection::storable(std::string text) const {
  if (convert_to_.empty()) return text;
  std::string ascii;
  for (std::string_view rest = text; !rest.empty();) {
    const auto character = take_code_point(rest);
    ascii += character < 0x80 ? static_cast<char>(character) : '?';
  }
  return ascii;
}

}  // namespace headrace::database
