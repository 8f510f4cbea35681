// `headrace pair` on the machine that has the authority and shows the code.
#include <cstdlib>
#include <iostream>

#include "core/base/utf8.h"
#include "headrace/limits/clients.h"
#include "nodes/client/connection.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/control/replica_survey.h"
#include "tools/cli/command.h"
#include "tools/cli/security/authority_folder.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/security/pair_command.h"
#include "tools/cli/security/pairing_listener.h"
#include "transport/system/interfaces.h"

namespace headrace::cli {
namespace {

// The new machine waits 15 s for its grant, which takes two answers of the node.
constexpr Millis kOwnNodeTime{4000};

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
    for (std::size_t i = 1; i < hosts.size(); ++i) {
      if (!transport::Endpoint{hosts[i]}.is_link_local())
        std::cout << "This machine also has the address " << hosts[i] << ".\n";
    }
  }
  std::cout.flush();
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
                 "cluster's endpoints before. Start the store here with --lan.\n";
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

// Answers the requests of one pairing.
class Issuer final {
 public:
  Issuer(const Options& options, const trust::Authority& signer, trust::Certificate wanted)
      : options_(options), signer_(signer), wanted_(std::move(wanted)) {}

  // Returns a grant or a challenge.
  Result<PairingMessage> answer(const PairingMessage& request) {
    auto folder = AuthorityFolder::open(authority_folder_of(options_));
    if (!folder) return fail(folder.error());
    const trust::Credential trusted{.authority = folder->public_key(),
                                    .second_authority = folder->file().previous()};
    const auto replaced = trusted.open(request.certificate);
    const bool is_valid = replaced && folder->is_valid(replaced->key);
    const bool may_keep_name = is_valid && !options_.has("name");
    if (request.proof == kOfferOfProof &&
        (may_keep_name || (replaced && is_elsewhere(*replaced)))) {
      proposed_name_ = request.text;
      return PairingMessage{PairingMessage::Kind::kChallenge, trust::public_key_of(challenge_)};
    }
    const bool has_key =
        replaced && is_proof_of_key(request.proof, challenge_, replaced->key, request.key);
    const bool keeps_name = may_keep_name && has_key && request.text == replaced->name;
    issued_ = wanted_;
    issued_.key = request.key;
    if (!options_.has("name")) issued_.name = has_key && !is_valid ? proposed_name_ : request.text;
    if (!options_.has("name") && !keeps_name) {
      if (auto good = check_proposed_name(*folder); !good) return fail(good.error());
    }
    const auto* earlier = folder->newest(issued_.name, trusted.second_authority);
    // A name that the new machine has chosen proves nothing.
    const bool has_rights = options_.has("role") || (earlier != nullptr && options_.has("name"));
    if (replaced) {
      inherit_rights(options_, *replaced, issued_);
    } else if (!request.certificate.empty() && !has_rights) {
      return fail(unknown_rights("pair"));
    } else if (earlier != nullptr) {
      inherit_rights(options_, *earlier, issued_);
    }
    // Certificates and names are public, so neither alone gets a machine into another cluster.
    if (is_elsewhere(issued_) && !(replaced ? has_key : options_.has("name"))) {
      return fail(
          Code::kForbidden,
          "the credential to be replaced is not for the default cluster, and the new machine "
          "has not proved that it has that credential; on the machine with the authority, "
          "run \"headrace pair\" again with --cluster NAME or --all-clusters");
    }
    auto signed_certificate = folder->certify(signer_, issued_, keeps_name);
    if (!signed_certificate) return fail(signed_certificate.error());
    if (is_valid) replaced_key_ = replaced->key;
    return PairingMessage{
        PairingMessage::Kind::kGrant,   folder->public_key(),        "",
        std::move(*signed_certificate), folder->revocations().all(), folder->file().previous()};
  }

  // Both apply after a grant.
  const trust::Certificate& issued() const { return issued_; }
  const std::optional<trust::Key>& replaced_key() const { return replaced_key_; }

 private:
  // Whether a replacement of `earlier` would inherit other clusters than the default one.
  bool is_elsewhere(const trust::Certificate& earlier) const {
    return !names_clusters(options_) && earlier.cluster != kDefaultCluster;
  }

  Result<void> check_proposed_name(const AuthorityFolder& folder) const {
    if (!is_machine_name(issued_.name)) {
      return fail(Code::kInvalid, "the name " + shown(issued_.name) +
                                      " must begin with a letter or a digit, and have only ASCII "
                                      "letters, digits, '.', '-' and '_'");
    }
    const auto free = folder.check_name_is_free(issued_.name);
    if (free) return {};
    return fail(Code::kInUse,
                free.error().message + " with --name on the new machine; the code stays valid");
  }

  const Options& options_;
  const trust::Authority& signer_;
  const trust::Certificate wanted_;
  const trust::Key challenge_ = random_key();  // A secret key.
  std::string proposed_name_;                  // Before the challenge.
  trust::Certificate issued_;
  std::optional<trust::Key> replaced_key_;
};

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
  if (const auto free = folder->check_name_is_free(wanted.name); !free) {
    return fail(Code::kInUse, free.error().message +
                                  "; to change the role or the topics of that machine, leave out "
                                  "--name here, and add --replace there");
  }
  return signer;
}

void print_paired(const Options& options, const Issuer& issuer, const std::string& from) {
  const auto& replaced = issuer.replaced_key();
  if (options.json()) {
    auto json = certificate_json(issuer.issued());
    json["address"] = from;
    if (replaced) json["replaced_key"] = trust::to_base64(trust::bytes_of(*replaced));
    std::cout << line(json) << '\n';
    return;
  }
  std::cout << "Paired with " << certificate_summary(issuer.issued()) << " at " << from << ".\n";
  if (replaced) std::cout << how_to_revoke_replaced(*replaced, "here");
}

}  // namespace

int invite_machine(const Options& options, std::uint64_t port) {
  const auto wanted =
      requested_certificate(options, options.has("name") ? options.text("name") : "newcomer");
  if (!wanted) return options.wrong(wanted.error().message);
  auto offer = pairing_offer(options, port);
  if (!offer) return options.wrong(offer.error().message);
  for (const std::string flag : {"replace", "keep-default"}) {
    if (options.has(flag))
      return options.wrong("give --" + flag + " on the machine that types the code");
  }
  const auto signer = prepare_authority(options, *wanted);
  if (!signer) return failure(signer.error());
  const auto code = PairingCode::random();
  Issuer issuer(options, *signer, *wanted);
  std::string from;
  offer->on_listening = [&](std::uint16_t bound) {
    print_invitation(options, *offer, bound, code);
  };
  offer->answer = [&](const PairingMessage& request, const std::string& address) {
    from = address;
    auto answer = issuer.answer(request);
    if (!answer) std::cerr << "Refused " << from << ": " << answer.error().message << '\n';
    if (answer && answer->kind == PairingMessage::Kind::kGrant)
      answer->text = endpoints_to_grant(issuer.issued().cluster);
    return answer;
  };
  if (auto paired = listen_for_newcomer(code, *offer); !paired) {
    if (paired.error().code == Code::kOutcomeUnknown) {
      paired.error().message +=
          "; the credential " + shown(issuer.issued().name) + " was issued to " + from +
          "; unless that machine reports success, revoke the credential " +
          "with `headrace revoke -- " + trust::to_base64(trust::bytes_of(issuer.issued().key)) +
          "`, and pair again";
    }
    return failure(paired.error());
  }
  print_paired(options, issuer, from);
  return kDone;
}

}  // namespace headrace::cli
