#include "tools/cli/store/unused_backup.h"

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/store/files.h"
#include "tools/cli/confirmation.h"

namespace headrace::cli {
namespace {

constexpr const char* kUnusedBackupFile = "unused-backup";

}  // namespace

Result<void> mark_unused_backup(const std::filesystem::path& backup) {
  const auto mark = backup / kUnusedBackupFile;
  std::error_code error;
  if (std::filesystem::copy_file(backup / "db" / "CURRENT", mark, error)) return {};
  return fail(Code::kStore, "cannot write " + mark.string() + ": " + error.message());
}

std::optional<int> confirm_start_on_backup(const std::filesystem::path& data, const Log& log,
                                           bool may_ask) {
  const auto mark = read_file(data / kUnusedBackupFile);
  if (!mark || mark != read_file(data / "db" / "CURRENT")) return {};
  log(LogCode::warning("store.started_on_backup"),
      printable(data.native()) +
          " is a backup, and a start on it is a restore: the backup changes, its jobs can run "
          "again, and the original node can be disabled; to only look into a backup, run "
          "`headrace job list --data " +
          printable(shell_word(data.native())) + "`");
  return may_ask ? confirm_at_terminal("start on this backup") : std::nullopt;
}

}  // namespace headrace::cli
