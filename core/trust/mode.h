// Mode: how a node listens and dials. The order is that of a rolling upgrade, and the numbers are
// part of the protocol.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>

namespace headrace::trust {

enum class Mode : std::uint8_t {
  kPlain,            // Listens and dials in plain text, and uses no credential.
  kPlainMigrating,   // Listens in plain text, and dials both kinds of node.
  kSecureMigrating,  // Listens securely, and dials both kinds of node.
  kSecure,
};

constexpr bool listens_securely(Mode mode) { return mode >= Mode::kSecureMigrating; }

// As Member::security shows it.
constexpr std::string_view mode_name(Mode mode) {
  switch (mode) {
    case Mode::kPlain: return "plain";
    case Mode::kPlainMigrating: return "plain+migrate";
    case Mode::kSecureMigrating: return "secure+migrate";
    case Mode::kSecure: break;
  }
  return "secure";
}

constexpr std::optional<Mode> mode_named(std::string_view name) {
  for (const Mode mode :
       {Mode::kPlain, Mode::kPlainMigrating, Mode::kSecureMigrating, Mode::kSecure}) {
    if (name == mode_name(mode)) return mode;
  }
  return std::nullopt;
}

// What the operator does next with a node in this mode, during a rolling upgrade.
constexpr std::string_view next_upgrade_step(Mode mode) {
  if (mode == Mode::kPlain) return "restart it with a credential and --insecure --migrate";
  if (mode == Mode::kPlainMigrating) return "open its third port and restart it without --insecure";
  return "restart it without --migrate";
}

}  // namespace headrace::trust
