// The protocol version, which all nodes, leaves and clients of a cluster must share.
//
// Each frame's head states the sender's version and release. A receiver reads only the greetings of
// another version, and answers them with a refusal. docs/internals/protocol.md lists the forms that
// never change for this reason.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace headrace::wire {

// Raise this number in each release that changes a message, or what a message means.
inline constexpr std::uint16_t kProtocolVersion = 7;
inline constexpr std::size_t kReleaseBytes = 16;

struct Release {
  std::uint16_t protocol = 0;  // 0, with an empty name, for a program that states no release.
  std::string name{};          // Such as "0.7.0".

  static Release own();
  bool operator==(const Release&) const = default;
};

// The printable name of a release, also of a release that has stated none.
std::string release_text(const Release& release);

// Explains why two programs refuse each other, and which of them to upgrade. `one` and `other` are
// noun phrases, such as "this client".
std::string version_conflict(std::string_view one, const Release& one_runs, std::string_view other,
                             const Release& other_runs);

}  // namespace headrace::wire
