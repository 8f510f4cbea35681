#include "tools/cli/security/new_credential.h"

#include <sodium.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/trust/private_file.h"

namespace headrace::cli {
namespace {

bool fits_machine_name(char c) { return is_letter_or_digit(c) || c == '-' || c == '.' || c == '_'; }

}  // namespace

void declare_rights(Options& options) {
  auto add = options.group("Rights");
  add("role", text_value("ROLE"),
      "What the credential allows. The role node allows everything, including running a node. The "
      "role client may publish, subscribe and add jobs. The role worker may also run jobs, and "
      "needs --topic. The role viewer may only read. Default: node.");
  add("topic", texts_value("TOPIC"),
      "Limit a client or a worker to TOPIC and the topics below it. May be repeated.");
  add("cluster", text_value("NAME"),
      "The cluster that the credential opens. Default: the cluster named \"default\".");
  add("all-clusters", "Let the credential open every cluster of the authority.");
}

Result<trust::Certificate> requested_certificate(const Options& options, std::string name) {
  const auto role_text = options.has("role") ? options.text("role") : "node";
  const auto role = trust::role_named(plain_name(role_text));
  if (!role) {
    return fail(Code::kInvalid, "option --role: invalid role " + shown(role_text) +
                                    "; use worker, node, client or viewer");
  }
  if (options.has("topic") && *role != trust::Role::kClient && *role != trust::Role::kWorker)
    return fail(Code::kInvalid, "option --topic needs --role client or --role worker");
  // An unset shell variable must not silently give a credential for all clusters.
  if (options.has("cluster") && options.text("cluster").empty())
    return fail(Code::kInvalid, "option --cluster: the name is empty");
  if (options.has("cluster") && options.has("all-clusters"))
    return fail(Code::kInvalid, "give either --cluster or --all-clusters");
  trust::Certificate certificate{{}, std::move(name), *role, options.all("topic")};
  if (!options.has("all-clusters"))
    certificate.cluster = options.has("cluster") ? options.text("cluster") : kDefaultCluster;
  if (const auto good = trust::check_certificate(certificate); !good) return fail(good.error());
  return certificate;
}

bool names_clusters(const Options& options) {
  return options.has("cluster") || options.has("all-clusters");
}

Error unknown_rights(const std::string& command) {
  return {Code::kForbidden,
          "cannot verify the credential to be replaced, so its role is unknown; on the machine "
          "with the authority, run \"headrace " +
              command + "\" again with --role, and with --topic and --cluster if they apply"};
}

void inherit_rights(const Options& options, const trust::Certificate& earlier,
                    trust::Certificate& wanted) {
  if (!options.has("role")) wanted.role = earlier.role;
  if (!options.has("topic") && wanted.role == earlier.role) wanted.topics = earlier.topics;
  if (!names_clusters(options)) wanted.cluster = earlier.cluster;
}

trust::Key random_key() {
  trust::start_sodium();
  trust::Key key{};
  randombytes_buf(key.data(), key.size());
  return key;
}

bool is_machine_name(std::string_view name) {
  return !name.empty() && is_letter_or_digit(name.front()) &&
         std::all_of(name.begin(), name.end(), fits_machine_name);
}

std::string machine_name() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  std::string name = host.data();
  std::erase_if(name, [](char c) { return !fits_machine_name(c); });
  return is_machine_name(name) ? name : "machine";
}

Result<void> write_credential(const std::filesystem::path& path,
                              const trust::Credential& credential, bool replace) {
  const auto text = trust::credential_text(credential) + '\n';
  return replace ? runtime::replace_private_file(path, text)
                 : runtime::create_private_file(path, text);
}

Result<void> check_can_write_credential(const std::filesystem::path& path, bool replace) {
  std::error_code unknown;
  if (!replace || !std::filesystem::is_regular_file(path, unknown))
    return runtime::check_can_create(path);
  // The new file is written beside the old one.
  return runtime::check_can_create(std::filesystem::canonical(path, unknown) += ".replacement");
}

std::string topic_list(const trust::Certificate& certificate) {
  std::string list;
  for (const auto& topic : certificate.topics)
    list += (list.empty() ? "" : ", ") + printable(topic);
  return list;
}

std::string certificate_summary(const trust::Certificate& certificate) {
  auto text = shown(certificate.name) + " (role " + std::string(trust::role_name(certificate.role));
  if (!certificate.topics.empty()) text += ", topics " + topic_list(certificate);
  if (certificate.cluster.empty()) return text + "; all clusters)";
  if (certificate.cluster != kDefaultCluster) text += "; cluster " + printable(certificate.cluster);
  return text + ")";
}

Json certificate_json(const trust::Certificate& certificate) {
  return {{"name", certificate.name},
          {"role", std::string(trust::role_name(certificate.role))},
          {"topics", certificate.topics},
          {"cluster", certificate.cluster.empty() ? Json(nullptr) : Json(certificate.cluster)},
          {"key", trust::to_base64(trust::bytes_of(certificate.key))}};
}

}  // namespace headrace::cli
