// Asks the kernel which user of this machine owns a TCP socket. Any thread. Each function takes a
// few system calls and does not wait.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "transport/endpoint.h"

namespace headrace::transport {

// The other end of a connection. It is usually the dialler, but may be the listener too.
struct Dialler {
  enum class Kind : std::uint8_t {
    kRemote,    // Another machine, or another network namespace.
    kUser,      // A process of `user` on this machine.
    kGone,      // The dialler has closed its socket, so nobody can tell whose it was.
    kUnknown,   // This kernel does not answer the question.
    kShortage,  // No descriptor or memory was left to ask the kernel.
  };
  Kind kind = Kind::kUnknown;
  uid_t user = 0;
};
Dialler dialler_of(int connection);

// The dialler's user, if the dialler runs on this machine as neither this process's user nor root.
std::optional<uid_t> other_user_of(const Dialler& dialler);
// Whether a plain listener admits such a user. An empty list admits all users.
bool is_admitted(uid_t other_user, const std::vector<uid_t>& admitted_users);

// The user who listens at a numeric address of this machine. Nothing if nobody does.
std::optional<uid_t> listener_at(const Endpoint& at);

// True for this process's user, for root, and for the system users, whose daemons are meant for the
// whole machine.
bool is_trusted_user(uid_t user);

}  // namespace headrace::transport
