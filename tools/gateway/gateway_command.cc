// `headrace gateway`: serves the HTTP routes until a signal ends the program.
#include <iostream>

#include "nodes/daemon/service_manager.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"
#include "tools/cli/commands.h"
#include "tools/cli/daemon/daemon_signals.h"
#include "tools/cli/log_options.h"
#include "tools/cli/reach.h"
#include "tools/gateway/gateway.h"
#include "tools/gateway/http/connection_socket.h"
#include "transport/system/file_limit.h"

namespace headrace::cli {
namespace {

std::string gateway_file(const Options& options, const char* option) {
  const auto given = options.text_or_empty(option);
  return given.empty() ? given : runtime::expand_path(given).string();
}

Result<gateway::ServerOptions> read_gateway_server(const Options& options, const Log& log) {
  const auto address = daemon::parse_http_address(options.text("http"));
  if (!address) return fail(Code::kInvalid, "option --http: " + address.error().message);
  gateway::ServerOptions server{*address, gateway_file(options, "tls-cert"),
                                gateway_file(options, "tls-key"), log};
  const bool wants_tls = options.has("tls-cert") || options.has("tls-key");
  if (wants_tls && (server.certificate_file.empty() || server.key_file.empty()))
    return fail(Code::kInvalid, "TLS needs a file in both --tls-cert and --tls-key");
  if (!wants_tls && !address->is_loopback() && !options.has("insecure")) {
    return fail(Code::kInvalid,
                "option --http: without TLS, others on the network could read the tokens and the "
                "jobs; pass --tls-cert and --tls-key, or --insecure");
  }
  return server;
}

Result<std::vector<gateway::TokenEntry>> read_gateway_tokens(const Options& options,
                                                             const Log& log) {
  auto tokens = gateway::read_token_file(gateway_file(options, "tokens"));
  if (tokens && tokens->empty()) {
    log(LogCode::warning("gateway.no_tokens"),
        "the token file has no tokens, so the gateway refuses all work; append one with `headrace "
        "gateway token NAME`, and send SIGHUP");
  }
  return tokens;
}

// A broken certificate must not keep a removed token alive, so the two files are independent.
bool reload_gateway(gateway::Gateway& served, const Options& options, const Log& log) {
  const auto tokens = read_gateway_tokens(options, log)
                          .and_then(std::bind_front(&gateway::Gateway::load_tokens, &served));
  const auto certificate = served.server().reload_certificate();
  if (tokens && certificate) {
    log(LogCode::info("gateway.reloaded"), "the reload has succeeded");
    return true;
  }
  log(LogCode::error("gateway.reload_failed"),
      "the reload has failed" +
          (tokens ? "" : "; the previous tokens stay: " + tokens.error().message) +
          (certificate ? "" : "; the previous certificate stays: " + certificate.error().message));
  return false;
}

Result<void> check_gateway(const gateway::ServerOptions& server, std::size_t tokens, bool json) {
  if (!server.certificate_file.empty()) {
    const auto loaded = gateway::load_tls_context(server.certificate_file, server.key_file);
    if (!loaded) return fail(loaded.error());
  }
  std::cout << (json ? daemon::line({{"tokens", tokens}})
                     : "The options and the files are valid. Tokens: " + std::to_string(tokens))
            << '\n';
  return {};
}

Result<void> serve_gateway(const Options& options) {
  if (options.text_or_empty("tokens").empty()) {
    return fail(Code::kInvalid,
                "option --tokens is missing; make the file with `headrace gateway token NAME >> "
                "tokens.toml`");
  }
  LogWriter writer;
  if (auto good = writer.apply(options); !good) return good;
  const Log log = writer.log();
  const auto drain = options.duration("drain");
  if (!drain) return fail(drain.error());
  const auto server = read_gateway_server(options, log);
  if (!server) return fail(server.error());

  daemon::ServiceManager manager;
  // A token must get no rights from the machine, and a plain node would not check a token's limits.
  runtime::ignore_ambient_security();
  auto link = client_options(options, node_to_reach(options));
  if (!link) return fail(link.error());
  link->insecure = false;
  const auto tokens = read_gateway_tokens(options, log);
  if (!tokens) return fail(tokens.error());
  if (options.has("check")) return check_gateway(*server, tokens->size(), options.json());

  transport::raise_file_limit();
  DaemonSignals signals;
  gateway::Gateway served(std::move(*link), writer.sink());
  if (auto started = served.start(*server, *tokens); !started) return started;
  const auto url = served.server().url();
  std::cout << (options.json() ? daemon::line({{"url", url}}) : "ready url=" + url) << std::endl;
  manager.ready("Listening at " + url);
  using Wish = DaemonSignals::Wish;
  for (auto wish = Wish::kNone; wish != Wish::kEnd; wish = signals.next(gateway::Gateway::kTick)) {
    served.tick();
    if (wish != Wish::kReadAgain) continue;
    manager.reloading();
    const bool is_current = reload_gateway(served, options, log);
    manager.ready("Listening at " + url + (is_current ? "" : "; the last reload failed"));
  }
  manager.stopping("Waiting for running jobs");
  log(LogCode::info("gateway.stopping"),
      "the gateway gives its workers no more jobs, and waits for running jobs");
  signals.end_at_the_next([] {});
  served.shut_down(*drain);
  return {};
}

}  // namespace

int run_gateway(const Arguments& arguments) {
  const Command token{"token", "make a token, and print its entry for the file", run_gateway_token};
  if (const auto at = leading_options(arguments);
      at < arguments.size() && !arguments[at].starts_with('-'))
    return dispatch("gateway", "Manage the tokens of the HTTP gateway.", {token}, arguments);
  Options options(
      "gateway", "--tokens FILE [OPTION...]",
      "Let programs in any language add jobs, run jobs and exchange events over HTTP, until SIGINT "
      "or SIGTERM. The gateway stores nothing. Each request needs a token, which stands for one "
      "credential.\n\nSIGHUP reads the tokens and the TLS certificate again.");
  options.subcommand(token);
  auto add = options.add();
  add("tokens", text_value("FILE"), "The file with the entries from \"headrace gateway token\".");
  add("http", text_value("ADDRESS")->default_value("8420"),
      "Listen at this port of loopback, or at HOST:PORT. 0 takes a free port.");
  add("drain", text_value("DURATION")->default_value("5", "5s"),
      "After SIGTERM, let running jobs continue for this long, and then ask them to stop. With "
      "\"unlimited\", all running jobs finish.");
  add("check", "Validate the options, the tokens and the TLS files, and start nothing.");
  options.group("TLS")("tls-cert", text_value("FILE"), "The certificate and its chain, as PEM.")(
      "tls-key", text_value("FILE"), "The private key, as PEM without a passphrase.")(
      "insecure", "Allow an --http address on the network without TLS.");
  options.alias("insecure-http", "insecure");
  declare_log_options(options, "info");
  options.declare_node();
  options.example("headrace gateway token shop >> tokens.toml");
  options.example("headrace gateway --tokens tokens.toml");
  if (const auto code = options.parse(arguments)) return *code;
  const auto served = serve_gateway(options);
  return served ? kDone : ended(options, served.error());
}

}  // namespace headrace::cli
