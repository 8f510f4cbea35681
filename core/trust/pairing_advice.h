// What to type, and on which machine, to pair a machine. `headrace pair` alone would create a second
// cluster on an unpaired machine, so each message names both machines.
#pragma once

#include <string>
#include <string_view>

namespace headrace::trust {

// `options` are for the first command, and begin with a space.
inline std::string how_to_pair(std::string_view machine = "this machine",
                               std::string_view options = "") {
  return "run `headrace pair" + std::string(options) +
         "` on the machine that has created the cluster, and then type the command that it prints "
         "on " +
         std::string(machine);
}

// For a machine that has a credential already.
inline std::string how_to_pair_again(std::string_view options = "",
                                     std::string_view machine = "this machine") {
  return how_to_pair(machine, options) + ", with --replace";
}

// For a program whose credential has been revoked. A program reads its credential only at its start.
inline std::string how_to_replace_revoked() {
  return "if this machine has a new credential, restart the program; otherwise " +
         how_to_pair_again();
}

}  // namespace headrace::trust
