#include "nodes/trust/revocation_file.h"

#include <fcntl.h>

#include <algorithm>
#include <string>
#include <vector>

#include "headrace/limits/security.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"

namespace headrace::runtime {
namespace {

constexpr std::string_view kRevokedFile = "revoked";

// Each line holds one revocation in base64url. The caller ignores a torn line, as it ignores the
// lines of other authorities.
std::vector<Bytes> revocation_lines(std::string_view text) {
  std::vector<Bytes> lines;
  const auto ascii = ascii_of(text);
  for (std::string_view rest = ascii; !rest.empty();) {
    const auto end = std::min(rest.find('\n'), rest.size());
    if (auto bytes = trust::from_base64(rest.substr(0, end))) lines.push_back(std::move(*bytes));
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return lines;
}

Result<void> add_revocations_from(const std::filesystem::path& folder, trust::Revocations& set) {
  if (folder.empty() || !is_visible(folder / kRevokedFile)) return {};
  auto file = PrivateFile::open(folder / kRevokedFile, O_RDONLY);
  if (!file) return fail(file.error());
  const auto text = file->read(limits::kRevokedFileBytes);
  if (!text) return fail(text.error());
  for (const auto& revocation : revocation_lines(*text)) {
    const auto added = set.add(revocation);
    if (!added && added.error().code == Code::kFull) return fail(added.error());
  }
  return {};
}

// Takes no lock, because a stopped process that held the lock would stall every node. Appends are
// atomic, so two writers can at worst both add the same line.
Result<void> append_revocations_to(const std::filesystem::path& folder,
                                   const trust::Revocations& set) {
  if (auto made = make_private_folder(folder); !made) return made;
  // No program of the folder's user would start if that user could not read the file.
  if (const auto made = PrivateFile::open(folder / kRevokedFile, O_WRONLY | O_CREAT | O_EXCL))
    made->give_to_owner_of_folder();
  auto file = PrivateFile::open(folder / kRevokedFile, O_RDWR | O_CREAT | O_APPEND);
  if (!file) return fail(file.error());
  const auto text = file->read(limits::kRevokedFileBytes);
  if (!text) return fail(text.error());
  const auto present = revocation_lines(*text);
  std::string lines;
  for (const auto& revocation : set.all()) {
    if (std::find(present.begin(), present.end(), revocation) == present.end())
      lines += trust::to_base64(revocation) + '\n';
  }
  const bool torn = !text->empty() && !text->ends_with('\n');
  if (torn && !lines.empty()) lines.insert(0, 1, '\n');
  if (auto written = file->write(lines); !written) return written;
  return sync_folder(folder);
}

}  // namespace

Result<trust::Revocations> load_revocations(const trust::Credential& credential,
                                            const std::filesystem::path& data) {
  auto set = credential.revocations;
  for (const auto& folder : {config_folder(), data}) {
    if (const auto added = add_revocations_from(folder, set); !added)
      return fail(added.error().code, "cannot load the revocations: " + added.error().message);
  }
  return set;
}

Result<void> save_revocations(const trust::Revocations& revocations,
                              const std::filesystem::path& data) {
  if (revocations.size() == 0) return {};
  const auto config = config_folder();
  if (data.empty() && config.empty()) {
    return fail(Code::kNotFound,
                "this user has no home directory for the file of revocations; set XDG_CONFIG_HOME");
  }
  if (data.empty()) return append_revocations_to(config, revocations);
  // A container may mount this folder read-only for its credential.
  if (config != data && is_visible(config))
    static_cast<void>(append_revocations_to(config, revocations));
  return append_revocations_to(data, revocations);
}

}  // namespace headrace::runtime
