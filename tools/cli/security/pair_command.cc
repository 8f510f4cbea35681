// `headrace pair`: gives a new machine a credential over the network.
#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/clients.h"
#include "nodes/client/connection.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/control/replica_survey.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/saved_endpoints.h"
#include "tools/cli/commands.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/security/pairing_listener.h"
#include "tools/cli/security/pairing_newcomer.h"
#include "transport/address.h"
#include "transport/system/interfaces.h"

namespace headrace::cli {
namespace {

constexpr std::uint16_t kPairingPort = 7419;
constexpr std::chrono::seconds kCodeLifetime{600};
// The new machine waits 15 s for its grant, which takes two answers of the node.
constexpr Millis kOwnNodeTime{4000};
// A request has this in place of a certificate if --replace finds no credential.
constexpr const char* kMissingCertificate = "?";

// Like any address, but an IPv6 address needs brackets only with a port.
Result<transport::Endpoint> pairing_endpoint(std::string text, std::uint64_t default_port) {
  constexpr std::string_view kScheme = "tcp://";
  if (text.starts_with(kScheme)) text.erase(0, kScheme.size());
  if (const transport::Endpoint bare{text}; bare.is_ipv6() && bare.is_numeric())
    text = "[" + text + "]";
  return transport::parse_address(text, static_cast<std::uint16_t>(default_port));
}

// As pairing_endpoint() and a shell read it.
std::string host_argument(const std::string& host, std::uint16_t port) {
  if (port == kPairingPort) return host;
  const auto suffix = ":" + std::to_string(port);
  return host.find(':') == std::string::npos ? host + suffix : "'[" + host + "]" + suffix + "'";
}

void print_invitation(const Options& options, const PairingOffer& offer, std::uint16_t port,
                      const PairingCode& code) {
  auto hosts = offer.at.is_wildcard() ? transport::hosts_here() : std::vector{offer.at.host};
  if (hosts.empty()) hosts.emplace_back("127.0.0.1");
  if (options.json()) {
    std::cout << line({{"host", hosts.front()}, {"port", port}, {"code", code.text()}}) << '\n';
  } else {
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(offer.lifetime);
    std::cout << "On the new machine, run this command within "
              << (seconds == kCodeLifetime ? "10 minutes" : std::to_string(seconds.count()) + " s")
              << ":\n\n  headrace pair " << host_argument(hosts.front(), port) << ' ' << code.text()
              << "\n\n";
    for (std::size_t i = 1; i < hosts.size(); ++i)
      std::cout << "This machine also has the address " << hosts[i] << ".\n";
  }
  std::cout.flush();
}

bool saves_endpoints(const trust::Certificate& certificate) {
  return certificate.role == trust::Role::kWorker || certificate.role == trust::Role::kClient;
}

// Asks this machine's node for the text of a grant. Warns if the new machine cannot use that node.
std::string endpoints_to_grant(const std::string& cluster) {
  ClientOptions link{.cluster = cluster, .timeout = kOwnNodeTime};
  if (const char* named = std::getenv("HEADRACE_NODE"); named != nullptr && *named != '\0')
    link.endpoint = named;
  auto node = Client::connect(link);
  if (!node) {
    if (node.error().code != Code::kUnreachable) print_warning(node.error().message);
    std::cerr << "The new machine will use port 7420 of this machine, unless it has saved the "
                 "cluster's endpoints before. Start the daemon or the worker that stores the jobs "
                 "here with --lan.\n";
    return "";
  }
  const auto listening = node->listening();
  auto first = client::connection_of(*node)->node();
  if (first.is_loopback()) first.host = listening.host;
  if (first.is_loopback()) {
    print_warning("the node at " + first.text() +
                  " listens only on loopback, so other machines "
                  "cannot reach it; restart that daemon or worker with --lan");
  } else if (!listening.security.starts_with("secure")) {
    print_warning("the node at " + first.text() +
                  " listens in plain text, which the new machine "
                  "refuses; restart that daemon or worker with --lan and without --insecure");
  }
  std::vector endpoints{first.text()};
  for (const auto& member : node->members(kOwnNodeTime).value_or(std::vector<Member>())) {
    const auto at = transport::Endpoint::parse(member.endpoint);
    if (!at || at->is_loopback() || at->is_link_local() || member.id == node->node()) continue;
    if (control::is_set_node(member)) continue;  // Its endpoint changes with each failover.
    if (member.has_store && member.state == "alive" && endpoints.size() < limits::kClientEndpoints)
      endpoints.push_back(member.endpoint);
  }
  return client::join_endpoints(endpoints);
}

// Sets the key of `certificate`, and its name unless --name has fixed the name.
Result<PairingMessage> grant_certificate(const Options& options, const trust::Authority& signer,
                                         const PairingMessage& request,
                                         trust::Certificate& certificate) {
  auto folder = AuthorityFolder::open(authority_folder_of(options));
  if (!folder) return fail(folder.error());
  certificate.key = request.key;
  if (!options.has("name")) {
    certificate.name = request.text;
    if (!is_machine_name(certificate.name)) {
      return fail(Code::kInvalid, "the name " + shown(certificate.name) +
                                      " must begin with a letter or a digit, and have only ASCII "
                                      "letters, digits, '.', '-' and '_'");
    }
    if (const auto free = folder->check_name_is_free(certificate.name); !free) {
      return fail(Code::kInUse,
                  free.error().message + " with --name on the new machine; the code stays valid");
    }
  }
  const trust::Credential trusted{.authority = folder->public_key(),
                                  .second_authority = folder->file().previous()};
  const auto* earlier = folder->newest(certificate.name, trusted.second_authority);
  // A name that the new machine has chosen proves nothing.
  const bool has_rights = options.has("role") || (earlier != nullptr && options.has("name"));
  if (const auto replaced = trusted.open(request.certificate)) {
    inherit_rights(options, *replaced, certificate);
  } else if (!request.certificate.empty() && !has_rights) {
    return fail(unknown_rights("pair"));
  } else if (earlier != nullptr) {
    inherit_rights(options, *earlier, certificate);
  }
  auto signed_certificate = folder->certify(signer, certificate);
  if (!signed_certificate) return fail(signed_certificate.error());
  return PairingMessage{
      PairingMessage::Kind::kGrant,   folder->public_key(),        "",
      std::move(*signed_certificate), folder->revocations().all(), folder->file().previous()};
}

Result<PairingOffer> pairing_offer(const Options& options, std::uint64_t port) {
  const auto timeout = options.duration("timeout");
  if (!timeout) return fail(timeout.error());
  if (*timeout < std::chrono::seconds{1} || *timeout > kCodeLifetime)
    return fail(Code::kInvalid, "option --timeout: give a duration between 1s and 10m");
  const auto at = pairing_endpoint(options.has("address") ? options.text("address") : "*", port);
  if (!at || !(at->is_numeric() || at->is_wildcard()))
    return fail(Code::kInvalid, "option --address: give an IP address of this machine");
  return PairingOffer{*at, std::chrono::floor<std::chrono::seconds>(*timeout)};
}

Result<trust::Authority> prepare_authority(const Options& options, trust::Certificate wanted) {
  wanted.name = options.text_or_empty("name");
  auto signer = open_or_create_signer(options, wanted);
  if (!signer) return signer;
  const auto folder = AuthorityFolder::open(authority_folder_of(options));
  if (!folder) return fail(folder.error());
  if (const auto free = folder->check_name_is_free(wanted.name); !free) return fail(free.error());
  tell_needed_release(wanted, folder->file().previous().has_value());
  return signer;
}

int invite_machine(const Options& options, std::uint64_t port) {
  auto certificate =
      requested_certificate(options, options.has("name") ? options.text("name") : "newcomer");
  if (!certificate) return options.wrong(certificate.error().message);
  auto offer = pairing_offer(options, port);
  if (!offer) return options.wrong(offer.error().message);
  if (options.has("replace"))
    return options.wrong("give --replace on the machine that types the code");
  const auto signer = prepare_authority(options, *certificate);
  if (!signer) return failure(signer.error());
  const auto code = PairingCode::random();
  std::string from;
  offer->on_listening = [&](std::uint16_t bound) {
    print_invitation(options, *offer, bound, code);
  };
  offer->grant = [&](const PairingMessage& request, const std::string& address) {
    from = address;
    auto grant = grant_certificate(options, *signer, request, *certificate);
    if (!grant) std::cerr << "Refused " << from << ": " << grant.error().message << '\n';
    if (grant && saves_endpoints(*certificate))
      grant->text = endpoints_to_grant(certificate->cluster);
    return grant;
  };
  if (auto paired = listen_for_newcomer(code, *offer); !paired) {
    if (paired.error().code == Code::kOutcomeUnknown) {
      paired.error().message += "; the credential " + shown(certificate->name) + " was issued to " +
                                from + "; unless that machine reports success, revoke the " +
                                "credential and pair again";
    }
    return failure(paired.error());
  }
  if (options.json()) {
    auto json = certificate_json(*certificate);
    json["address"] = from;
    std::cout << line(json) << '\n';
  } else {
    std::cout << "Paired with " << certificate_summary(*certificate) << " at " << from << ".\n";
  }
  return kDone;
}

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

std::string step_after_pairing(const trust::Certificate& certificate, const std::string& host) {
  std::string worker = "Start a worker with: headrace worker MODULE:APP";
  if (certificate.role == trust::Role::kWorker) return worker;
  if (certificate.role == trust::Role::kClient)
    return "Start your producer, or add a job with: headrace job add TOPIC";
  const auto node =
      " --node " + shell_word(transport::Endpoint{host}.is_ipv6() ? "[" + host + "]" : host);
  if (certificate.role != trust::Role::kNode) return "See the cluster with: headrace status" + node;
  return worker + node +
         "\nTo store jobs on this machine too, start a node with: headrace node --data DIR --lan" +
         (certificate.cluster.empty() ? "" : " --cluster " + shell_word(certificate.cluster));
}

void print_joined(const Options& options, const trust::Certificate& certificate,
                  const std::filesystem::path& path, const std::string& host,
                  const GrantedEndpoints& saved) {
  std::vector<std::string> endpoints(saved.nodes.size());
  std::ranges::transform(saved.nodes, endpoints.begin(), &transport::Endpoint::text);
  if (saved.lacks_lan) {
    print_warning("the node on " + host +
                  " listens only on loopback, so this machine cannot reach "
                  "it; restart that daemon or worker with --lan");
  }
  if (!endpoints.empty() && options.names_node())
    print_warning("unset HEADRACE_NODE, or programs will not use the saved endpoints");
  if (runtime::names_credential(""))
    std::cerr
        << "warning: unset HEADRACE_CREDENTIAL, or programs will not use the new credential\n";
  if (options.json()) {
    auto json = certificate_json(certificate);
    json["endpoints"] = endpoints;
    json["path"] = printable(path.native());
    std::cout << line(json) << '\n';
    return;
  }
  std::cout << "Paired as " << certificate_summary(certificate) << ". The credential is in "
            << printable(path.native()) << ".\n";
  if (!endpoints.empty()) {
    std::cout << "Programs on this machine now use " << client::join_endpoints(endpoints)
              << ", which is saved in " << printable(runtime::saved_endpoints_path().native())
              << ".\n";
  }
  std::cout << step_after_pairing(certificate, host) << '\n';
}

// Empty unless both credentials are for the same cluster.
std::string earlier_endpoints(const trust::Credential* replaced, const trust::Credential& granted) {
  if (replaced == nullptr || !granted.open(replaced->signed_certificate) ||
      replaced->certificate.cluster != granted.certificate.cluster)
    return "";
  return runtime::load_endpoints(runtime::saved_endpoints_path(), replaced->certificate.key)
      .value_or("");
}

int join_cluster(const Options& options, const std::vector<std::string>& words,
                 std::uint64_t port) {
  if (words.size() < 2) return options.wrong("give both HOST and CODE, or neither");
  for (const std::string flag : {"role", "topic", "cluster", "address", "timeout", "authority",
                                 "protect", "passphrase-file"}) {
    if (options.given(flag))
      return options.wrong("give --" + flag + " on the machine that shows the code");
  }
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
  const auto path = place_for_credential(options.has("replace"));
  if (!path) return failure(path.error());
  const bool replaces = runtime::is_visible(*path);
  const auto replaced =
      replaces ? runtime::find_credential(path->native()) : runtime::FoundCredential{};
  if (!replaced) return failure(replaced.error());
  Bytes earlier = options.has("replace") ? kMissingCertificate : "";
  if (replaces) earlier = replaced->credential->signed_certificate;
  GrantedEndpoints saved;
  Result<void> written;
  // Both files are written before the confirmation, so the other machine reports a kill in between.
  const auto store = [&](const trust::Credential& granted, const std::string& text) {
    if (saves_endpoints(granted.certificate)) {
      saved = granted_endpoints(
          text.empty() ? earlier_endpoints(replaced->credential.get(), granted) : text, at->host);
    }
    return write_credential(*path, granted, options.has("replace")).map([&] {
      written = runtime::save_endpoints(runtime::saved_endpoints_path(), granted.certificate.key,
                                        saved.nodes);
    });
  };
  const auto credential = join_by_code(*code, *at, name, earlier, store);
  if (!credential) return failure(credential.error());
  if (!written) {
    return failure({written.error().code,
                    "this machine is paired, but could not save the cluster's endpoints: " +
                        written.error().message + "; give its programs --node " +
                        saved.nodes.front().text()});
  }
  print_joined(options, credential->certificate, *path, at->host, saved);
  return kDone;
}

}  // namespace

int run_pair(const Arguments& arguments) {
  Options options(
      "pair", "[HOST[:PORT] CODE] [OPTION...]",
      "Add a machine to a secure cluster. First run the command without arguments on "
      "a machine of the cluster. It shows a code and waits. Then run the command on "
      "the new machine, with the first machine as HOST and with that CODE. A code works "
      "once, for 10 minutes. With the role worker or client, the new machine saves the cluster's "
      "endpoints, and then needs no --node. The machine that shows the code asks its default node "
      "or $HEADRACE_NODE for these endpoints.\n\n"
      "The first use also creates the cluster's authority (its signing key) and this "
      "machine's credential. Jobs can read every file of their user, so pass --protect on a "
      "machine that runs jobs.");
  options.rest("word");
  auto add = options.add();
  add("name", text_value("NAME"),
      "Name of the new credential. If both machines give a name, the machine that shows the code "
      "decides. Default: the host name of the new machine.");
  add("port", number_value(kPairingPort), "TCP port for pairing. 0 takes a free port.");
  add("address", text_value("IP"),
      "Listen only on this address of this machine. Default: all addresses.");
  add("timeout", text_value("DURATION")->default_value(format_duration(kCodeLifetime)),
      "Let the code expire after this time, at most 10m.");
  add("replace",
      "On the new machine, replace its credential, which stays valid. Give a new --name, or first "
      "revoke the old credential. The new credential keeps the "
      "role, the topics and the cluster, unless the machine that shows the code gives others. "
      "That machine must give --role if it cannot verify the old credential.");
  declare_rights(options);
  declare_authority(options, true);
  options.example("headrace pair --role worker --topic shop --protect");
  options.example("headrace pair 10.0.0.5 K7QM-2XHD-9RTB-4WPA");
  if (const auto code = options.parse(arguments)) return *code;
  const auto port = options.number("port", 0, UINT16_MAX);
  if (!port) return options.wrong(port.error().message);
  const auto words = options.all("word");
  return words.empty() ? invite_machine(options, *port) : join_cluster(options, words, *port);
}

}  // namespace headrace::cli
