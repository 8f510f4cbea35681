// Raw bytes. Bytes owns its data. A BytesView refers to other data and must not outlive it.
//
// Bytes is a std::string rather than a vector of std::byte, because a string appends quickly, holds
// 15 bytes without an allocation, and is what LevelDB, ZeroMQ and msgpack accept. Headrace never
// assumes that Bytes contain text.
#pragma once

#include <string>
#include <string_view>

namespace headrace {

using Bytes = std::string;
using BytesView = std::string_view;

}  // namespace headrace
