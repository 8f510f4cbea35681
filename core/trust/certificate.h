// Certificate: the authority's statement that a key has a name and a role. Certificates are public.
// docs/internals/protocol.md gives the format. Pure functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/trust/key.h"
#include "headrace/error.h"

namespace headrace::trust {

enum class Role : std::uint8_t { kNode, kClient, kViewer, kWorker };

std::string_view role_name(Role role);
std::optional<Role> role_named(std::string_view name);

struct Certificate {
  Key key{};
  std::string name{};
  Role role = Role::kNode;
  // Limits a client or a worker to these topics and the topics below them. A worker has some.
  std::vector<std::string> topics{};
  std::string cluster{};  // Limits the credential to this cluster. Empty: any cluster.

  // An empty name stands for a cluster that is not known yet.
  bool is_valid_in(std::string_view name_of_cluster) const {
    return cluster.empty() || name_of_cluster.empty() || cluster == name_of_cluster;
  }
  bool operator==(const Certificate&) const = default;
};

inline constexpr std::string_view kCertificateTag = "HRC1";

// kInvalid names the rule or the limit that the certificate breaks.
Result<void> check_certificate(const Certificate& certificate);

// The contents that the authority signs, without the tag.
Bytes encode_certificate(const Certificate& certificate);
// Refuses unknown roles and fields, because they may be limits. kInvalid.
Result<Certificate> decode_certificate(BytesView contents);

// Checks the signature, and only then decodes the contents. kForbidden: `authority` has not signed
// this certificate. kInvalid: the certificate cannot be decoded.
Result<Certificate> open_certificate(BytesView signed_certificate, const Key& authority);

}  // namespace headrace::trust
