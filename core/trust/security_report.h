// SecurityReport: the authorities that a node trusts and the revocations that it has, as a part of
// its NodeReport. `headrace status` and `headrace revoke` compare these reports.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "core/trust/revocations.h"
#include "headrace/endian.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/security.h"

namespace headrace::trust {

struct SecurityReport {
  struct Authority {
    Bytes key{};
    std::vector<std::uint64_t> revoked{};  // The fingerprints of the keys that it has revoked.

    void fields(auto& f) {
      f.bin(key, sizeof(Key)).numbers(revoked, limits::kRevocations, UINT64_MAX);
    }
  };

  // The first one has issued the node's credential. Empty without a credential.
  std::vector<Authority> authorities{};
  std::string not_saved{};  // Why the revocations are not all on disk. Empty if they are.

  static std::uint64_t fingerprint(const Key& key) {
    return load_big_endian<std::uint64_t>(bytes_of(key).data());
  }

  static SecurityReport of(const Revocations& revocations) {
    SecurityReport report;
    for (const auto& [authority, revoked] : revocations.by_authority()) {
      auto& row = report.authorities.emplace_back(Authority{Bytes(bytes_of(authority))});
      for (const auto& [key, revocation] : revoked) row.revoked.push_back(fingerprint(key));
    }
    return report;
  }

  bool has_revoked(std::uint64_t key) const {
    return std::ranges::any_of(authorities, [key](const Authority& one) {
      return std::ranges::find(one.revoked, key) != one.revoked.end();
    });
  }

  void fields(auto& f) {
    f.list(authorities, limits::kAuthorities).text(not_saved, limits::kErrorBytes);
  }
};

}  // namespace headrace::trust
