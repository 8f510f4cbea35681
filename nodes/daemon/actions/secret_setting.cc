#include "nodes/daemon/actions/secret_setting.h"

#include "nodes/database/secret_file.h"

namespace headrace::daemon {

Result<SecretSetting> SecretSetting::take(KeyValues& settings, const std::string& key,
                                          const ActionPlace& place) {
  SecretSetting secret;
  secret.file_key_ = key + "-file";
  const auto file = settings.take(secret.file_key_);
  if (file && !place.trusted) return place.forbid("name files that the daemon reads");
  if (file && file->empty()) settings.refuse("must not be empty");
  const auto text = settings.take(key);
  if (file && text) settings.refuse("give either this key or " + secret.file_key_ + ", not both");
  secret.file_ = file.value_or("");
  secret.text_ = text.value_or("");
  return secret;
}

Result<std::string> SecretSetting::read() const {
  if (!in_file()) return text_;
  auto secret = database::read_secret_file(file_);
  if (secret) return secret;
  return fail(Code::kUnreachable, file_key_ + ": " + secret.error().message);
}

}  // namespace headrace::daemon
