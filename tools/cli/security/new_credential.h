// What the commands that make and show credentials share.
#pragma once

#include <filesystem>
#include <string>

#include "core/trust/credential.h"
#include "tools/cli/json.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// Declares --role and --topic.
void declare_rights(Options& options);
// The certificate, without a key, that those options ask for. kInvalid.
Result<trust::Certificate> requested_certificate(const Options& options, std::string name);

trust::Key random_key();

// Whether `name` has only the characters of a host name, and so is safe in a terminal and a shell.
bool is_machine_name(std::string_view name);
// The host name, changed if necessary so that is_machine_name() accepts it.
std::string machine_name();

// Creates the file. kInUse: the file exists.
Result<void> write_credential(const std::filesystem::path& path,
                              const trust::Credential& credential);

// For example: 'hall' (role client, topics sensor, door).
std::string certificate_summary(const trust::Certificate& certificate);
// The topics, separated by commas.
std::string topic_list(const trust::Certificate& certificate);
// An object with the keys "name", "role", "topics" and "key".
Json certificate_json(const trust::Certificate& certificate);

}  // namespace headrace::cli
