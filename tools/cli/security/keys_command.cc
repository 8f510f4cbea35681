// `headrace keys`: lists the issued credentials, or else this machine's own credential.
#include <algorithm>
#include <iostream>
#include <optional>

#include "core/base/words.h"
#include "core/trust/pairing_advice.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/revocation_file.h"
#include "tools/cli/commands.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

struct ListedKey {
  trust::Certificate certificate{};
  trust::Key authority{};
  std::optional<WallTime> issued{};  // Only the authority's machine knows the time.
  bool revoked = false;
  bool own = false;          // Programs of this user use this credential unless they name another.
  bool is_previous = false;  // The authority is being replaced, and this key is from the old one.
};

std::vector<ListedKey> issued_keys(const AuthorityFolder& folder) {
  std::vector<ListedKey> keys;
  for (const IssuedCertificate& one : folder.issued()) {
    keys.push_back({one.certificate, one.authority, one.time,
                    folder.revocations().contains(one.certificate.key), false,
                    one.authority != folder.public_key()});
  }
  return keys;
}

// Marks this machine's credential in `keys`, or adds the credential if it is not there.
Result<void> add_own_key(std::vector<ListedKey>& keys) {
  const auto found = runtime::find_credential("");
  if (!found) return fail(found.error());
  if (!found->credential) return {};
  const auto& own = *found->credential;
  const auto listed = std::find_if(keys.begin(), keys.end(), [&](const ListedKey& key) {
    return key.certificate.key == own.certificate.key;
  });
  if (listed != keys.end()) {
    listed->own = true;
    return {};
  }
  const auto revocations = runtime::load_revocations(own, {});
  if (!revocations) return fail(revocations.error());
  if (!keys.empty() && std::ranges::count(keys, own.authority, &ListedKey::authority) == 0)
    std::cerr << "warning: this machine's credential is from another authority\n";
  keys.push_back({own.certificate, own.authority, std::nullopt,
                  revocations->contains(own.certificate.key), true});
  return {};
}

std::string keys_as_json(const std::vector<ListedKey>& keys) {
  Json rows = Json::array();
  for (const auto& key : keys) {
    auto row = certificate_json(key.certificate);
    row["authority"] = trust::to_base64(trust::bytes_of(key.authority));
    row["issued"] = key.issued ? Json(format_rfc3339(*key.issued)) : Json(nullptr);
    row["revoked"] = key.revoked;
    row["own"] = key.own;
    rows.push_back(std::move(row));
  }
  return line(rows) + '\n';
}

std::string keys_as_table(const std::vector<ListedKey>& keys, bool wide) {
  if (keys.empty()) {
    return "This machine has no credential. To join a cluster, " + trust::how_to_pair() +
           ".\nTo create a cluster, run `headrace pair` here.\n";
  }
  const bool shows_clusters = std::ranges::any_of(
      keys, [](const ListedKey& key) { return key.certificate.cluster != kDefaultCluster; });
  std::vector<Column> columns{
      {"NAME"}, {"ROLE"}, {"TOPICS", Fit::kShrink}, {"ISSUED", Fit::kDrop}, {"STATE"}};
  if (shows_clusters) columns.insert(columns.begin() + 3, {"CLUSTER", Fit::kShrink});
  Table rows(std::move(columns));
  for (const auto& key : keys) {
    const auto& certificate = key.certificate;
    std::vector row{certificate.name, std::string(trust::role_name(certificate.role)),
                    certificate.topics.empty() ? "all" : topic_list(certificate),
                    key.issued ? format_time(*key.issued) : "-",
                    std::string(key.revoked ? "revoked" : "valid") +
                        (key.is_previous ? ", previous authority" : "") +
                        (key.own ? " (this machine)" : "")};
    if (shows_clusters)
      row.insert(row.begin() + 3, certificate.cluster.empty() ? "all" : certificate.cluster);
    rows.add(std::move(row));
  }
  return rows.text(wide);
}

}  // namespace

int run_keys(const Arguments& arguments) {
  Options options("keys", "[OPTION...]",
                  "List the credentials that this machine's authority has issued, and show which "
                  "are revoked. On a machine without the authority, show only the machine's own "
                  "credential. The command prints no secret and contacts no node.");
  declare_authority_folder(options);
  options.prints_table();
  options.example("headrace keys --json");
  if (const auto code = options.parse(arguments)) return *code;
  std::vector<ListedKey> keys;
  if (const auto folder = AuthorityFolder::open(authority_folder_of(options))) {
    keys = issued_keys(*folder);
  } else if (folder.error().code != Code::kNotFound || options.has("authority")) {
    return failure(folder.error());
  }
  const bool has_issued = !keys.empty();
  if (const auto added = add_own_key(keys); !added) {
    if (!has_issued) return failure(added.error());
    std::cerr << "warning: " << added.error().message << '\n';
  }
  std::cout << (options.json() ? keys_as_json(keys) : keys_as_table(keys, options.wide()));
  if (!has_issued && !keys.empty() && !options.json())
    std::cout << "The machine with the authority has the full list and the current state.\n";
  return kDone;
}

}  // namespace headrace::cli
