#include "tools/cli/cluster/status_options.h"

namespace headrace::cli {

void declare_troubles(Options& options) {
  options.group("Troubles")(
      "max-wait", text_value("DURATION")->default_value("1m"),
      "Warn of jobs and durable events that cannot proceed once they have waited this long.")(
      "max-backup-age", text_value("DURATION"),
      "Warn of each data directory without a backup in this time. Default: no warning.")(
      "timeout", text_value("DURATION")->default_value("2s"),
      "Report a node that does not answer within this time.");
}

Result<status::Criteria> status_criteria(const Options& options) {
  const auto max_wait = options.duration("max-wait");
  if (!max_wait) return fail(max_wait.error());
  const auto backup_age = options.duration("max-backup-age");
  if (!backup_age) return fail(backup_age.error());
  status::Criteria criteria{.max_wait = *max_wait};
  if (options.has("max-backup-age")) criteria.max_backup_age = *backup_age;
  if (options.given("node")) criteria.node = options.text("node");
  return criteria;
}

Result<Millis> status_timeout(const Options& options) {
  auto timeout = options.duration("timeout");
  if (timeout && *timeout < Millis{100})
    return fail(Code::kInvalid, "--timeout must be at least 100ms");
  return timeout;
}

}  // namespace headrace::cli
