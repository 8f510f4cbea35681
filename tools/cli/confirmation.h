// Asks the user before a command destroys or repeats work. `deed` completes "this would". Each
// function returns nothing to continue, or else the command's exit code.
#pragma once

#include <optional>
#include <string>

#include "headrace/error.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// Asks at a terminal, and otherwise demands --yes.
std::optional<int> confirm(const Options& options, const std::string& deed);

// Whether the command runs in the foreground of a terminal. The kernel would stop a background job
// that reads an answer.
bool can_ask();

// Whether an operation was refused for a harm that the user can accept. See needs_force().
bool needs_consent(const Error& error);
template <typename T>
bool needs_consent(const Result<T>& result) {
  return !result && needs_consent(result.error());
}

// Shows the harm and asks, if can_ask(). Otherwise the command fails with `refusal`.
std::optional<int> confirm_harm(const Options& options, const Error& refusal,
                                const std::string& deed);
// The question of confirm_harm() alone. Call it only if can_ask().
std::optional<int> ask_about_harm(const Error& refusal, const std::string& deed);

// For a deed that is final but harms no work, so that a script needs no --yes.
std::optional<int> confirm_at_terminal(const Options& options, const std::string& deed);

}  // namespace headrace::cli
