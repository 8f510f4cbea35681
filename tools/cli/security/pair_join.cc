// `headrace pair` on the machine that types the code.
#include <unistd.h>

#include <algorithm>
#include <iostream>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/trust/pairing_advice.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"
#include "nodes/trust/saved_endpoints.h"
#include "tools/cli/command.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/security/pair_command.h"
#include "tools/cli/security/pairing_message.h"
#include "tools/cli/security/pairing_newcomer.h"
#include "transport/address.h"

namespace headrace::cli {
namespace {

// A request has this in place of a certificate if --replace finds no credential.
constexpr const char* kMissingCertificate = "?";

// What the new machine has after a pairing.
struct Pairing {
  trust::Certificate certificate{};
  std::filesystem::path path{};  // Of the credential.
  std::string host{};            // Of the machine that has shown the code.
  GrantedEndpoints endpoints{};
  bool is_default = false;                       // Programs use the endpoints.
  std::optional<trust::Certificate> replaced{};  // Only if that credential is still valid.

  std::vector<std::string> endpoint_texts() const {
    std::vector<std::string> texts(endpoints.nodes.size());
    std::ranges::transform(endpoints.nodes, texts.begin(), &transport::Endpoint::text);
    return texts;
  }
  std::string endpoint_list() const { return client::join_endpoints(endpoint_texts()); }
  Result<void> save_default() const {
    return runtime::save_endpoints(runtime::saved_endpoints_path(), certificate.key,
                                   is_default ? endpoints.nodes : decltype(endpoints.nodes){});
  }
};

// A failure to store the credential would use up the code, so this check comes before the request.
Result<std::filesystem::path> place_for_credential(bool replace) {
  const auto folder = make_config_folder();
  if (!folder) return fail(folder.error());
  auto path = *folder / "credential";
  const auto can = check_can_write_credential(path, replace);
  if (can) return path;
  if (can.error().code != Code::kInUse) return fail(can.error());
  const bool has_authority = runtime::is_visible(*folder / "authority");
  return fail(Code::kInUse,
              "this machine has a credential already, which \"headrace keys\" shows; to join "
              "with a new one, move " +
                  printable(has_authority ? folder->native() : path.native()) +
                  " away and repeat this command, or add --replace; the code stays valid");
}

// Empty unless both credentials are for the same cluster.
std::string earlier_endpoints(const std::filesystem::path& path, const trust::Credential* replaced,
                              const trust::Credential& granted) {
  if (replaced == nullptr || !granted.open(replaced->signed_certificate) ||
      replaced->certificate.cluster != granted.certificate.cluster)
    return "";
  return runtime::load_endpoints(path, replaced->certificate.key).value_or("");
}

// Completes `pairing` from the grant, and writes the files of the endpoints.
Result<void> save_pairing(const Options& options, const trust::Credential* replaced,
                          const trust::Credential& granted, std::string text, Pairing& pairing) {
  const auto used = earlier_endpoints(runtime::saved_endpoints_path(), replaced, granted);
  if (text.empty()) text = used;
  if (text.empty()) text = earlier_endpoints(runtime::paired_endpoints_path(), replaced, granted);
  pairing.certificate = granted.certificate;
  pairing.endpoints = granted_endpoints(text, pairing.host);
  if (replaced != nullptr && replaced->authority == granted.authority &&
      !granted.revocations.contains(replaced->certificate.key))
    pairing.replaced = replaced->certificate;
  // With the other roles, programs may be meant for a node on this machine.
  const trust::Role role = granted.certificate.role;
  const bool is_implied =
      role == trust::Role::kWorker || role == trust::Role::kClient || !used.empty();
  pairing.is_default = options.has("make-default") || (is_implied && !options.has("keep-default"));
  return runtime::save_endpoints(runtime::paired_endpoints_path(), granted.certificate.key,
                                 pairing.endpoints.nodes)
      .and_then([&] { return pairing.save_default(); });
}

bool user_wants_default(const Options& options, const Pairing& pairing) {
  if (options.has("keep-default") || options.json() || ::isatty(STDIN_FILENO) == 0 ||
      ::isatty(STDERR_FILENO) == 0)
    return false;
  for (std::string answer;;) {
    std::cerr << "Should programs on this machine use the store at " << pairing.endpoint_list()
              << "? [Y/n] ";
    if (!std::getline(std::cin, answer)) return false;
    answer = plain_name(answer);
    if (answer.empty() || answer == "y" || answer == "yes") return true;
    if (answer == "n" || answer == "no") return false;
  }
}

void warn_of_environment(const Options& options, bool is_default) {
  if (is_default && options.names_node())
    print_warning("unset HEADRACE_NODE, or programs will not use the saved endpoints");
  if (runtime::names_credential(""))
    print_warning("unset HEADRACE_CREDENTIAL, or programs will not use the new credential");
}

void print_default(const std::string& endpoints) {
  std::cout << "Programs on this machine now use " << endpoints << ", which is saved in "
            << printable(runtime::saved_endpoints_path().native()) << ".\n";
}

std::string next_step(const Pairing& pairing) {
  const trust::Certificate& own = pairing.certificate;
  const auto& host = pairing.host;
  const auto node =
      pairing.is_default
          ? ""
          : " --node " + shell_word(transport::Endpoint{host}.is_ipv6() ? "[" + host + "]" : host);
  auto worker = "Start a worker with: headrace worker MODULE:APP" + node;
  if (own.role == trust::Role::kWorker) return worker;
  if (own.role == trust::Role::kClient)
    return "Start your producer, or add a job with: headrace job add TOPIC" + node;
  if (own.role != trust::Role::kNode) return "See the cluster with: headrace status" + node;
  return worker +
         "\nTo store jobs on this machine too, start a node with: headrace node --data DIR --lan" +
         (own.cluster.empty() || own.cluster == kDefaultCluster
              ? ""
              : " --cluster " + shell_word(own.cluster));
}

void print_replacement(const trust::Certificate& old, const Pairing& pairing) {
  const trust::Certificate& own = pairing.certificate;
  if (own.role == old.role && own.topics == old.topics && own.role != trust::Role::kNode) {
    std::cout << "The role and the topics are unchanged. To change them, give --role and --topic "
                 "on the machine that shows the code.\n";
  }
  std::cout << how_to_revoke_replaced(old.key, "on " + pairing.host);
}

void print_joined(const Options& options, const Pairing& pairing) {
  if (pairing.endpoints.lacks_lan) {
    print_warning("the node on " + pairing.host +
                  " listens only on loopback, so this machine cannot reach "
                  "it; restart that daemon or worker with --lan");
  }
  warn_of_environment(options, pairing.is_default);
  if (options.json()) {
    auto json = certificate_json(pairing.certificate);
    json["endpoints"] = pairing.is_default ? Json(pairing.endpoint_texts()) : Json::array();
    json["paired_endpoints"] = pairing.endpoint_texts();
    json["path"] = printable(pairing.path.native());
    if (pairing.replaced)
      json["replaced_key"] = trust::to_base64(trust::bytes_of(pairing.replaced->key));
    std::cout << line(json) << '\n';
    return;
  }
  std::cout << "Paired as " << certificate_summary(pairing.certificate) << ". The credential is in "
            << printable(pairing.path.native()) << ".\n";
  if (pairing.is_default) {
    print_default(pairing.endpoint_list());
  } else {
    std::cout << "Programs on this machine still look for a store on this machine. To let them use "
              << pairing.endpoint_list() << ", run: headrace pair --make-default\n";
  }
  if (pairing.replaced) print_replacement(*pairing.replaced, pairing);
  std::cout << next_step(pairing) << '\n';
}

std::optional<std::string> option_of_other_machine(const Options& options) {
  for (const std::string flag : {"role", "topic", "cluster", "all-clusters", "address", "timeout",
                                 "authority", "protect", "passphrase-file"}) {
    if (options.given(flag)) return flag;
  }
  return std::nullopt;
}

int pair_with(const Options& options, const PairingCode& code, const transport::Endpoint& at,
              const std::string& name) {
  const auto path = place_for_credential(options.has("replace"));
  if (!path) return failure(path.error());
  const auto found = runtime::is_visible(*path) ? runtime::find_credential(path->native())
                                                : runtime::FoundCredential{};
  if (!found) return failure(found.error());
  const trust::Credential* replaced = found->credential.get();
  PairingRequest request{name, options.has("replace") ? kMissingCertificate : ""};
  if (replaced != nullptr) {
    request.replaced = replaced->signed_certificate;
    request.replaced_secret = replaced->secret;
    request.name_after_proof = options.has("name") ? name : replaced->certificate.name;
  }
  Pairing pairing{.path = *path, .host = at.host};
  Result<void> saved;
  // The files are written before the confirmation, so the other machine reports a kill in between.
  const auto store = [&](const trust::Credential& granted, const std::string& text) {
    return write_credential(*path, granted, options.has("replace")).map([&] {
      saved = save_pairing(options, replaced, granted, text, pairing);
    });
  };
  if (const auto joined = join_by_code(code, at, request, store); !joined)
    return failure(joined.error());
  if (saved && !pairing.is_default && user_wants_default(options, pairing)) {
    pairing.is_default = true;
    saved = pairing.save_default();
  }
  if (!saved) {
    return failure({saved.error().code,
                    "this machine is paired, but could not save the cluster's endpoints: " +
                        saved.error().message + "; give its programs --node " +
                        pairing.endpoints.nodes.front().text()});
  }
  print_joined(options, pairing);
  return kDone;
}

}  // namespace

int join_cluster(const Options& options, const std::vector<std::string>& words,
                 std::uint64_t port) {
  if (words.size() < 2) return options.wrong("give both HOST and CODE, or neither");
  if (const auto flag = option_of_other_machine(options))
    return options.wrong("give --" + *flag + " on the machine that shows the code");
  std::string typed;
  for (std::size_t i = 1; i < words.size(); ++i) typed += words[i];
  const auto code = PairingCode::parse(typed);
  if (!code) return options.wrong(code.error().message);
  const auto at = pairing_endpoint(words.front(), port);
  if (!at || !transport::check_dialable(*at)) {
    return options.wrong("invalid HOST " + shown(words.front()) +
                         ": give an address or a host name, optionally with :PORT");
  }
  const auto name = options.has("name") ? options.text("name") : machine_name();
  if (const auto good = trust::check_certificate({.name = name}); !good)
    return options.wrong(good.error().message);
  return pair_with(options, *code, *at, name);
}

int make_pairing_default(const Options& options) {
  if (option_of_other_machine(options) || options.has("name") || options.has("replace"))
    return options.wrong("give --make-default on the machine that types the code");
  const auto folder = runtime::config_folder(), path = runtime::paired_endpoints_path();
  const auto own = runtime::is_visible(path)
                       ? runtime::find_credential((folder / "credential").native())
                       : runtime::FoundCredential{};
  if (!own) return failure(own.error());
  const auto list = own->credential
                        ? runtime::load_endpoints(path, own->credential->certificate.key)
                        : std::string();
  if (!list) return failure(list.error());
  if (list->empty()) {
    const auto how = runtime::is_visible(folder / "credential") ? trust::how_to_pair_again()
                                                                : trust::how_to_pair();
    return failure(
        {Code::kNotFound, "no pairing has saved the endpoints of a cluster here; " + how});
  }
  Pairing pairing{.certificate = own->credential->certificate, .is_default = true};
  for (const auto& text : transport::split_addresses(*list))
    pairing.endpoints.nodes.push_back(transport::Endpoint::parse(text).value());
  if (const auto saved = pairing.save_default(); !saved) return failure(saved.error());
  warn_of_environment(options, true);
  if (options.json()) {
    std::cout << line({{"endpoints", pairing.endpoint_texts()}}) << '\n';
  } else {
    print_default(*list);
  }
  return kDone;
}

}  // namespace headrace::cli
