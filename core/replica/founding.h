// The only two ways in which a replica comes to exist without a copy from a primary. An operator
// asks for both. They block on the disk, and no Replica may be open on the store.
#pragma once

#include <optional>

#include "core/base/random.h"
#include "core/replica/members.h"
#include "core/store/store.h"

namespace headrace::replica {

// Makes an empty store the first replica of a new set. `hosts` begins with this host, and only
// their IDs and names count. The set becomes active when all of them have a replica, and
// then awaits their earlier work. kStore.
Result<Config> found_set(Store& store, Random& random, const std::string& name,
                         std::vector<Member> hosts);

// Makes the replica in `store` the only member of a new generation of its set. All entries that can
// be read are applied, because any of them may have been acknowledged. `remembered` is used if the
// Config cannot be read. kStore.
Result<Config> recover_set(Store& store, Random& random, const Member& host, WallTime now,
                           const std::optional<Config>& remembered);

}  // namespace headrace::replica
