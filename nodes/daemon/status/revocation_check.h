// Which members and stores have confirmed a revocation, as a survey shows it. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/trust/certificate.h"
#include "nodes/daemon/status/status_survey.h"

namespace headrace::status {

struct RevocationState {
  enum class Kind : std::uint8_t {
    kConfirmed,  // The node refuses the credential, and has saved the revocation.
    kRevoked,    // The node itself has a revoked credential.
    kOtherKey,   // The node has a credential of the same name, which is not revoked.
    kNoStores,   // The node that was asked cannot list the stores that are offline.
    kLacking,
    kNotSaved,
    kSilent,
    kOffline,  // A store, which will admit the credential until it meets another node.
  };

  NodeId id{};
  std::string name{};
  Kind kind = Kind::kConfirmed;
  std::string detail{};  // For a missing confirmation, completes the sentence "The node ...".
  bool leaf = false;

  bool is_missing() const { return kind >= Kind::kOtherKey; }
  // Another survey may soon show a confirmation.
  bool is_awaited() const { return kind == Kind::kLacking || kind == Kind::kSilent; }
};

// The name in JSON, for example "not_saved".
std::string_view to_string(RevocationState::Kind kind);

// One row for each live member and each store, sorted by name. `revoked` holds the certificates
// that have just been revoked. A name may be empty if only the key is known. `by_name`: the operator
// has given the name, and so means every credential with that name.
std::vector<RevocationState> check_revocation(const Survey& survey,
                                              const std::vector<trust::Certificate>& revoked,
                                              bool by_name);

}  // namespace headrace::status
