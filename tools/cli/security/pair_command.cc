// `headrace pair`: gives a new machine a credential over the network.
#include "tools/cli/security/pair_command.h"

#include "core/base/words.h"
#include "tools/cli/commands.h"
#include "tools/cli/security/authority_options.h"
#include "tools/cli/security/new_credential.h"
#include "transport/address.h"

namespace headrace::cli {

Result<transport::Endpoint> pairing_endpoint(std::string text, std::uint64_t default_port) {
  constexpr std::string_view kScheme = "tcp://";
  if (text.starts_with(kScheme)) text.erase(0, kScheme.size());
  if (const transport::Endpoint bare{text}; bare.is_ipv6() && bare.is_numeric())
    text = "[" + text + "]";
  return transport::parse_address(text, static_cast<std::uint16_t>(default_port));
}

std::string how_to_revoke_replaced(const trust::Key& key, const std::string& where) {
  return "The replaced credential stays valid. To revoke only that one, restart the programs that "
         "use it, and run this command " +
         where + ":\n\n  headrace revoke -- " + trust::to_base64(trust::bytes_of(key)) + "\n\n";
}

int run_pair(const Arguments& arguments) {
  Options options(
      "pair", "[HOST[:PORT] CODE] [OPTION...]",
      "Add a machine to a secure cluster. First run the command without arguments on "
      "a machine of the cluster. It shows a code and waits. Then run the command on "
      "the new machine, with the first machine as HOST and with that CODE. A code works "
      "once, for 10 minutes.\n\n"
      "The new machine saves the endpoints of the cluster's stores. With the role worker or "
      "client, "
      "its programs then use them, and need no --node. With another role, the command asks "
      "whether they should, if it runs in a terminal. The machine that shows the code asks its "
      "default node or $HEADRACE_NODE for these endpoints.\n\n"
      "The first use also creates the cluster's authority (its signing key) and this "
      "machine's credential. It asks for a passphrase, because jobs can read every file of their "
      "user.");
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
      "On the new machine, replace its credential, which stays valid. The new credential keeps the "
      "name, the role, the topics and the cluster, unless the machine that shows the code gives "
      "others. That machine must give --role if it cannot verify the old credential.");
  add("make-default",
      "On the new machine, let programs use the cluster's endpoints, without asking. Without HOST "
      "and CODE, this applies to the last pairing.");
  add("keep-default",
      "On the new machine, let programs keep the default address 127.0.0.1, without asking.");
  declare_rights(options);
  declare_authority(options, true);
  options.example("headrace pair --role worker --topic shop");
  options.example("headrace pair 10.0.0.5 K7QM-2XHD-9RTB-4WPA");
  if (const auto code = options.parse(arguments)) return *code;
  const auto port = options.number("port", 0, UINT16_MAX);
  if (!port) return options.wrong(port.error().message);
  const auto words = options.all("word");
  if (options.has("make-default") && options.has("keep-default"))
    return options.wrong("give either --make-default or --keep-default");
  if (!words.empty()) return join_cluster(options, words, *port);
  return options.has("make-default") ? make_pairing_default(options)
                                     : invite_machine(options, *port);
}

}  // namespace headrace::cli
