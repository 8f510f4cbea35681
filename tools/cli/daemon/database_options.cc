#include "tools/cli/daemon/database_options.h"

namespace headrace::cli {

Result<daemon::Relays> relays_of(const Options& options, const daemon::NodeFile& file) {
  const bool has_password_file = options.has("database-password-file");
  bool uses_password_file = false;
  daemon::Relays relays;
  for (const auto& url : options.all("database")) {
    std::vector<daemon::KeyValue> settings{{"database", url, "option --"}};
    if (options.has("database-order"))
      settings.push_back({"order", options.text("database-order"), "option --database-"});
    const auto parsed = database::parse_url(url);
    if (has_password_file && parsed && parsed->dialect == database::Dialect::kPostgresql) {
      settings.push_back(
          {"password-file", options.text("database-password-file"), "option --database-"});
      uses_password_file = true;
    }
    if (auto added = relays.add(daemon::KeyValues(std::move(settings))); !added) {
      return fail(added.error());
    }
  }
  if (has_password_file && !uses_password_file) {
    return fail(Code::kInvalid,
                "--database-password-file needs a PostgreSQL URL in --database; in a [[relay]] "
                "table, use the key password-file");
  }
  if (options.has("database-order") && options.all("database").empty())
    return fail(Code::kInvalid,
                "--database-order needs --database; in [[relay]], use the key order");
  for (const auto& relay : file.relays) {
    if (auto added = relays.add(daemon::KeyValues(relay.settings)); !added) {
      return fail(added.error());
    }
  }
  return relays;
}

}  // namespace headrace::cli
