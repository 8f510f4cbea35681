// Unix sockets carry the data lane between plain nodes of one user and one network namespace. The
// thread that sends a frame writes the socket, and the peer's loop reads it, so no thread of libzmq
// is woken. libzmq's own ipc:// cannot be used, because its listener aborts the process when no
// descriptor is free.
//
// A name is abstract, so it leaves no file behind. Any user can bind or connect to such a name, so
// each side asks the kernel for the user of the other side. docs/internals/protocol.md specifies
// the name and the bytes.
//
// Any thread. Nothing blocks.
#pragma once

#include <cstddef>
#include <string>

#include "transport/endpoint.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

// The listener's only byte. The dialler sends nothing before this byte has arrived.
inline constexpr char kUnixAdmitted = 1;
// The size of the big-endian length in front of each frame.
inline constexpr std::size_t kUnixLengthBytes = 4;

// Takes an abstract name, without listening. Returns no descriptor if the name is taken.
Descriptor unix_bind(const std::string& name);
// Listens under the name of the TCP endpoint `data`. Returns no descriptor if the name is taken.
Descriptor unix_listen(const Endpoint& data);
// Returns no descriptor unless a process of this user listens under the name of `data`.
Descriptor unix_connect(const Endpoint& data);
// Whether the other end of a connection has the effective user ID of this process.
bool is_own_user(const Descriptor& connection);

}  // namespace headrace::transport
