// The subcommands of `headrace authority` that replace the authority without an outage.
// docs/operations/security.md explains the procedure.
#pragma once

#include <filesystem>
#include <string>

#include "tools/cli/options.h"
#include "tools/cli/security/authority_text.h"

namespace headrace::cli {

int run_authority_replace(const Arguments& arguments);
int run_authority_trust(const Arguments& arguments);
int run_authority_finish(const Arguments& arguments);

// What the operator does after `replace` has created `file`.
std::string replacement_steps(const AuthorityFile& file);
// Prints `text`, or with --json the facts about the authority. Returns kDone.
int print_authority(const Options& options, const std::filesystem::path& folder,
                    const AuthorityFile& file, const std::string& text);

}  // namespace headrace::cli
