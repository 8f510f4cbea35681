// Calls as bytes, for tests that play one end.
#pragma once

#include <utility>

#include "core/call/calls.h"
#include "core/call/job/info_codec.h"

namespace headrace::test {

// A call and its number.
template <typename Call>
struct Numbered : Call {
  std::uint64_t call = 0;
};

template <typename Call>
Bytes encoded(std::uint64_t number, Call what) {
  Bytes message;
  call::Any any(std::move(what));
  call::encode(message, number, any, false, [](BytesView) { return std::uint64_t{0}; });
  return message;
}
template <typename Call>
Bytes encoded(const Numbered<Call>& numbered) {
  return encoded(numbered.call, static_cast<const Call&>(numbered));
}

inline std::optional<std::vector<JobInfo>> infos_in(BytesView body) {
  wire::Reader in(body);
  auto jobs = call::read_infos(in);
  if (!in.ok()) return {};
  return jobs;
}

}  // namespace headrace::test
