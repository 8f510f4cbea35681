#include "tools/bench/security.h"

#include <sodium.h>

#include <cstdlib>
#include <utility>

#include "core/trust/authority.h"
#include "core/trust/mode.h"

namespace headrace::bench {

trust::Key random_key() {
  trust::start_sodium();
  trust::Key key{};
  randombytes_buf(key.data(), key.size());
  return key;
}

void hide_user_credentials() {
  ::unsetenv("HEADRACE_CREDENTIAL");
  ::unsetenv("HEADRACE_MIGRATE");
  // This folder does not exist, and not even root can create it.
  ::setenv("XDG_CONFIG_HOME", "/proc/self/no-configuration", 1);
}

Security::Security(bool secure) {
  if (secure) authority_seed_ = random_key();
}

Result<std::string> Security::new_credential() const {
  if (!authority_seed_) return std::string();
  const auto credential = trust::Authority(*authority_seed_).issue(random_key(), "bench");
  if (!credential) return fail(credential.error());
  return trust::credential_text(*credential);
}

Result<Node> Security::open(NodeOptions options) const {
  auto credential = new_credential();
  if (!credential) return fail(credential.error());
  options.credential = std::move(*credential);
  auto node = Node::open(std::move(options));
  if (!node) return node;

  const std::string claimed(
      trust::mode_name(authority_seed_ ? trust::Mode::kSecure : trust::Mode::kPlain));
  std::string reported = "unknown";
  for (const Member& member : node->members()) {
    if (member.id == node->id()) reported = member.security;
  }
  if (reported == claimed) return node;
  return fail(Code::kInternal, "the benchmark measures " + claimed +
                                   " links, but the security mode of its node is " + reported);
}

}  // namespace headrace::bench
