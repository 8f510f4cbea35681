// What the commands that make and show credentials share.
#pragma once

#include <filesystem>
#include <string>

#include "core/trust/credential.h"
#include "tools/cli/json.h"
#include "tools/cli/options.h"

namespace headrace::cli {

// The cluster of a node that names none.
inline constexpr const char* kDefaultCluster = "default";

// Declares --role, --topic, --cluster and --all-clusters.
void declare_rights(Options& options);
// The certificate, without a key, that those options ask for. kInvalid.
Result<trust::Certificate> requested_certificate(const Options& options, std::string name);
// Whether the options say which clusters the credential opens.
bool names_clusters(const Options& options);

// The refusal of a replacement that would get the default role, because its earlier role is unknown.
Error unknown_rights(const std::string& command);

// A credential that replaces `earlier` gets the same limits, unless the options give others.
void inherit_rights(const Options& options, const trust::Certificate& earlier,
                    trust::Certificate& wanted);

trust::Key random_key();

// Whether `name` has only the characters of a host name, and so is safe in a terminal and a shell.
bool is_machine_name(std::string_view name);
// The host name, changed if necessary so that is_machine_name() accepts it.
std::string machine_name();

// kInUse: the file exists, and `replace` is not set.
Result<void> write_credential(const std::filesystem::path& path,
                              const trust::Credential& credential, bool replace);
// Returns the error that write_credential() would return now.
Result<void> check_can_write_credential(const std::filesystem::path& path, bool replace);

// For example: 'hall' (role client, topics sensor, door; cluster staging).
std::string certificate_summary(const trust::Certificate& certificate);
// The topics, separated by commas.
std::string topic_list(const trust::Certificate& certificate);
// An object with the keys "name", "role", "topics", "cluster" and "key".
Json certificate_json(const trust::Certificate& certificate);

}  // namespace headrace::cli
