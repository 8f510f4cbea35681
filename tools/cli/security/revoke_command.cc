// `headrace revoke`: records a revocation, sends it to a node, and waits until the members have it.
#include <algorithm>
#include <iostream>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "nodes/client/connection.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/daemon/status/revocation_check.h"
#include "nodes/threads/poll.h"
#include "nodes/trust/credential_files.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/reach.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/security/revoke_target.h"

namespace headrace::cli {
namespace {

using status::RevocationState;

struct RecordedRevocation {
  std::vector<trust::Certificate> certificates{};  // The members must confirm these.
  std::string label{};                             // Empty for --resend.
  bool by_name = false;
  std::vector<Bytes> all{};  // Every revocation of the current authority.
};

const trust::RevokedKeys& own_revocations(const AuthorityFolder& folder) {
  return folder.revocations().by_authority().front().revoked;
}

// Revokes nothing, so it needs no passphrase.
Result<RecordedRevocation> read_revocations(const Options& options) {
  const auto folder = AuthorityFolder::open(authority_folder_of(options));
  if (!folder) return fail(folder.error());
  RecordedRevocation recorded;
  for (const auto& [key, revocation] : own_revocations(*folder)) {
    auto& certificate = recorded.certificates.emplace_back(certificate_with_key(*folder, key));
    // The name may belong to a valid credential by now.
    if (!folder->check_name_is_free(certificate.name)) certificate.name.clear();
    recorded.all.push_back(revocation);
  }
  return recorded;
}

Result<void> check_is_not_own(const Options& options, const trust::Certificate& certificate) {
  const auto own = runtime::find_credential(options.text_or_empty("credential"));
  if (!own) return fail(own.error());
  if (!own->credential || own->credential->certificate.key != certificate.key) return {};
  const auto place = own->path.empty() ? "the credential" : printable(own->path.native());
  return fail(Code::kForbidden,
              "cannot revoke " + shown(own->credential->certificate.name) +
                  ", because this command uses that credential; run \"headrace keygen NEW\", "
                  "replace " +
                  place + " with NEW.cred, restart the programs that use it, and revoke again");
}

// After `pair --replace`, the name also stands for the credential that the machine now uses.
// A folder or a name that cannot be used is left to record_revocation(), which reports it.
std::optional<int> confirm_several_keys(const Options& options, const std::string& word) {
  std::size_t valid = 0;
  if (const auto folder = AuthorityFolder::open(authority_folder_of(options))) {
    for (const IssuedCertificate& one : folder->issued()) {
      if (one.certificate.name == word && one.authority == folder->public_key() &&
          !folder->revocations().contains(one.certificate.key))
        ++valid;
    }
  }
  if (valid < 2 || options.has("yes")) return {};
  const auto harm = shown(word) + " names " + std::to_string(valid) +
                    " valid credentials, including the newest; to revoke only one, give its key "
                    "from \"headrace keys --json\"; to revoke all of them, pass --yes";
  return confirm_harm(options, {Code::kInvalid, harm}, "revoke all of them");
}

Result<RecordedRevocation> record_revocation(const Options& options, const std::string& word) {
  const auto signer = open_signer(options);
  if (!signer) return fail(signer.error());
  auto folder = AuthorityFolder::open(authority_folder_of(options));
  if (!folder) return fail(folder.error());
  auto certificates = certificates_to_revoke(*folder, word);
  if (!certificates) return fail(certificates.error());
  for (const auto& one : *certificates) {
    if (const auto good = check_is_not_own(options, one); !good) return fail(good.error());
  }
  for (const auto& one : *certificates) {
    if (const auto saved = folder->revoke(*signer, one.key); !saved) return fail(saved.error());
  }
  const trust::Certificate& newest = certificates->back();
  const auto key_label = "the key " + trust::to_base64(trust::bytes_of(newest.key));
  auto label = newest.name.empty() ? key_label : shown(newest.name);
  if (!folder->check_name_is_free(newest.name))
    label = key_label + " of " + label + ", which has another valid key";
  if (newest.name.empty()) {
    print_warning(label +
                  " is not in the list of issued credentials, so a mistyped key would go "
                  "unnoticed; compare the key with \"headrace members --json\"");
  }
  RecordedRevocation recorded{*certificates, label, newest.name == word};
  for (const auto& [key, revocation] : own_revocations(*folder)) recorded.all.push_back(revocation);
  return recorded;
}

// Asks the members again and again, until none is awaited any more or the time is over.
Result<std::vector<RevocationState>> await_confirmations(const Client& client,
                                                         const RecordedRevocation& recorded,
                                                         Millis timeout) {
  constexpr Millis kShortestRound{500}, kLongestRound{5'000};
  for (runtime::Poll poll(Millis{200}, deadline_after(runtime::mono_now(), timeout));;) {
    const auto survey = status::take_survey(client::connection_of(client),
                                            std::clamp(poll.left(), kShortestRound, kLongestRound));
    if (!survey) return fail(survey.error());
    auto states = status::check_revocation(*survey, recorded.certificates, recorded.by_name);
    if (std::ranges::none_of(states, &RevocationState::is_awaited) || !poll.pause()) return states;
  }
}

std::string confirmation_lines(const std::vector<RevocationState>& states) {
  using Kind = RevocationState::Kind;
  std::string text;
  const auto list = [&](Kind kind, const char* heading) {
    std::vector<std::string> names;
    std::size_t leaves = 0;
    for (const RevocationState& one : states) {
      if (one.kind == kind && !one.leaf) names.push_back(printable(one.name));
      if (one.kind == kind && one.leaf) ++leaves;
    }
    if (leaves > 0) names.push_back(std::to_string(leaves) + (leaves == 1 ? " leaf" : " leaves"));
    if (!names.empty()) text += heading + join_texts(names) + '\n';
  };
  list(Kind::kConfirmed, "Confirmed: ");
  list(Kind::kRevoked, "Cut off, because revoked: ");
  for (const RevocationState& one : states) {
    if (one.is_missing())
      text += "Missing: " + printable(one.name) + ' ' + printable(one.detail) + '\n';
  }
  return text;
}

Json confirmation_json(const RecordedRevocation& recorded,
                       const std::vector<RevocationState>& states) {
  auto json =
      recorded.label.empty() ? Json::object() : certificate_json(recorded.certificates.back());
  if (!recorded.label.empty() && recorded.certificates.back().name.empty()) {
    for (const char* unknown : {"name", "role", "topics"}) json[unknown] = nullptr;
  }
  json["members"] = Json::array();
  for (const RevocationState& one : states) {
    json["members"].push_back({{"id", one.id.hex()},
                               {"name", one.name},
                               {"state", std::string(status::to_string(one.kind))},
                               {"detail", one.detail}});
  }
  return json;
}

void print_next_steps(const RecordedRevocation& recorded) {
  if (recorded.label.empty() || recorded.certificates.back().role != trust::Role::kNode) return;
  std::cerr << "If a store used this credential, its jobs now wait.\n"
               "Retire that node with a new credential: headrace node --retire\n"
               "If the machine is lost, give up its jobs: headrace host forget NAME\n";
}

int report_unconfirmed(const Error& error, const RecordedRevocation& recorded) {
  const int code = failure(error);
  if (recorded.label.empty()) return code;
  std::cerr << "The revocation of " << recorded.label
            << " is recorded on this machine, but no node has confirmed it.\n"
               "Running nodes may still accept the credential. To tell them, run:\n"
               "  headrace revoke --resend --node ENDPOINT\n"
               "That node must not be the revoked one. While the authority is being replaced,\n"
               "the node must also trust the new authority, which is step 1.\n";
  return code;
}

int spread_revocation(const Options& options, const std::string& node,
                      const RecordedRevocation& recorded, Millis timeout) {
  auto client = reach_at(options, node);
  if (!client) return report_unconfirmed(client.error(), recorded);
  if (const auto sent = client->revoke(recorded.all); !sent)
    return report_unconfirmed(sent.error(), recorded);
  const auto states = await_confirmations(*client, recorded, timeout);
  if (!states) return report_unconfirmed(states.error(), recorded);
  if (options.json()) {
    auto json = confirmation_json(recorded, *states);
    json["node"] = client::connection_of(*client)->node().text();
    std::cout << line(json) << std::endl;
  } else {
    std::cout << (recorded.label.empty() ? "Sent " + count_of(recorded.all.size(), "revocation")
                                         : "Revoked " + recorded.label)
              << ".\n"
              << confirmation_lines(*states) << std::flush;
  }
  print_next_steps(recorded);
  const auto missing = std::ranges::count_if(*states, &RevocationState::is_missing);
  if (missing == 0) return kDone;
  return failure(
      {Code::kUnreachable, count_of(static_cast<std::uint64_t>(missing), "node") +
                               " may still admit a revoked credential; repair or start each "
                               "missing node while another node runs, or forget it with \"headrace "
                               "host forget NAME\"; then run \"headrace revoke --resend\""});
}

}  // namespace

int run_revoke(const Arguments& arguments) {
  Options options(
      "revoke", "[NAME] [OPTION...]",
      "Revoke a credential permanently. NAME is its name, its file, or its key from \"headrace "
      "keys --json\". A name stands for all valid credentials that have it. Put -- before a key "
      "that begins with a dash. Run this command on the "
      "machine with the authority. \n\n"
      "The command sends the revocation to one node, which passes it on. It then prints which "
      "members have confirmed. The exit code is 1 if a running member, or a node with a data "
      "directory, lacks the revocation or could not save it.");
  options.example("headrace revoke workers --node 10.0.0.5:7420");
  options.rest("name");
  options.add()("resend",
                "Instead of NAME: send all earlier revocations again, and check them. To repeat a "
                "NAME would revoke a new credential of that name.")(
      "timeout", text_value("DURATION")->default_value("15s"),
      "Wait this long for the running members to confirm.")(
      "yes,y", "If NAME has several valid credentials, revoke all of them without asking.");
  declare_authority(options, false);
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto words = options.all("name");
  if (words.empty() && !options.has("resend")) return options.wrong("NAME is missing");
  if (words.size() > (options.has("resend") ? 0U : 1U))
    return options.wrong("give one NAME, or else --resend");
  const auto timeout = options.duration("timeout");
  if (!timeout) return options.wrong(timeout.error().message);
  const auto node = node_to_reach(options);
  if (const auto endpoint = client::endpoints_of({.endpoint = node}); !endpoint)
    return options.wrong(endpoint.error().message);
  if (const auto code = words.empty() ? std::nullopt : confirm_several_keys(options, words.front()))
    return *code;
  const auto recorded =
      words.empty() ? read_revocations(options) : record_revocation(options, words.front());
  if (!recorded) return failure(recorded.error());
  return spread_revocation(options, node, *recorded, *timeout);
}

}  // namespace headrace::cli
