// The warning of a node that has found another cluster with the same authority.
#pragma once

#include <string>

#include "core/base/log.h"

namespace headrace::trust {

// `node` describes the other cluster's node, for example "the node at tcp://10.0.0.5:7420".
inline Note shared_authority_warning(const std::string& node) {
  return {
      LogCode::warning("security.shared_authority"),
      node +
          " belongs to another cluster with the same authority, so a credential for all clusters "
          "opens both; `headrace keys` lists such credentials; replace them with `headrace keygen "
          "--cluster NAME --replace`, and revoke them"};
}

}  // namespace headrace::trust
