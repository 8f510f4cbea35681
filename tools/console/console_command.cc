// `headrace console`: serves the web console until a signal ends the program.
#include <iostream>

#include "core/base/utf8.h"
#include "nodes/client/connection.h"
#include "nodes/trust/private_file.h"
#include "nodes/trust/protection.h"
#include "tools/cli/cluster/status_options.h"
#include "tools/cli/commands.h"
#include "tools/cli/daemon/daemon_signals.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"
#include "tools/console/periodic_thread.h"
#include "tools/console/site.h"
#include "transport/system/thread.h"

namespace headrace::cli {
namespace {

Result<std::string> read_token(const Options& options, const char* option, std::string fallback) {
  if (!options.has(option)) return fallback;
  const auto context = std::string("option --") + option + ": ";
  if (options.text(option).empty())
    return fail(Code::kInvalid, context + "the path is empty; give a file");
  auto token = console::token_from_file(runtime::expand_path(options.text(option)));
  if (!token) token.error().message.insert(0, context);
  return token;
}

Result<console::Access> read_console_access(const Options& options) {
  console::Access access;
  const auto listen = daemon::parse_http_address(options.text("http"));
  if (!listen) return fail(Code::kInvalid, "option --http: " + listen.error().message);
  if (!listen->is_loopback() && !options.has("insecure-http")) {
    return fail(Code::kInvalid,
                "option --http: the console has no TLS, so others on the network could read the "
                "token and the jobs; use an SSH tunnel or a TLS proxy, or pass --insecure-http");
  }
  access.listen = *listen;
  for (const auto& typed : options.all("allow-host")) {
    access.further_hosts.push_back(console::host_name_in(typed));
    if (access.further_hosts.back().empty()) {
      return fail(Code::kInvalid, "option --allow-host: invalid host " + shown(typed) +
                                      "; give a name such as console.example.com");
    }
  }
  auto token = read_token(options, "token-file", console::random_token());
  if (!token) return fail(token.error());
  auto metrics_token = read_token(options, "metrics-token-file", "");
  if (!metrics_token) return fail(metrics_token.error());
  if (*metrics_token == *token) {
    return fail(Code::kInvalid,
                "option --metrics-token-file: the token is the same as in --token-file, so it "
                "would open the whole console; give another file");
  }
  access.token = std::move(*token);
  access.metrics_token = std::move(*metrics_token);
  return access;
}

// The console applies the role itself too, because a node without a credential checks no role.
Result<void> read_console_rights(const Options& options, const ClientOptions& link,
                                 console::Session& session) {
  if (options.has("read-only"))
    session.why_read_only = "This console was started with --read-only, so it can change nothing.";
  const auto protection = runtime::protect_client(link);
  if (!protection) return fail(protection.error());
  if (!protection->security.credential) return {};
  const trust::Certificate& certificate = protection->security.credential->certificate;
  session.role = trust::role_name(certificate.role);
  if (certificate.role != trust::Role::kNode && certificate.role != trust::Role::kViewer) {
    return fail(Code::kForbidden, "the credential " + shown(certificate.name) + " has the role " +
                                      session.role +
                                      ", which may not list what the cluster holds; use a "
                                      "credential with the role viewer or node");
  }
  if (certificate.role == trust::Role::kViewer) {
    session.why_read_only = "The console's credential " + shown(certificate.name) +
                            " has the role viewer, so it can change nothing.";
  }
  return {};
}

Result<std::string> read_trace_url(const Options& options) {
  const auto url = options.text_or_empty("trace-url");
  const bool is_web = url.starts_with("https://") || url.starts_with("http://");
  if (!options.has("trace-url") || (is_web && url.find("{id}") != std::string::npos)) return url;
  return fail(Code::kInvalid,
              "option --trace-url: give an HTTP or HTTPS address with {id} in it, such as "
              "https://traces.example/trace/{id}");
}

Result<console::Session> open_console_session(const Options& options, const ClientOptions& link,
                                              Millis timeout) {
  console::Session session;
  auto criteria = status_criteria(options);
  if (!criteria) return fail(criteria.error());
  session.criteria = std::move(*criteria);
  session.survey_timeout = timeout;
  auto trace_url = read_trace_url(options);
  if (!trace_url) return fail(trace_url.error());
  session.trace_url = std::move(*trace_url);
  if (auto rights = read_console_rights(options, link, session); !rights)
    return fail(rights.error());
  auto connected = Client::connect(link);
  if (!connected) return fail(connected.error());
  session.client = std::make_shared<Client>(std::move(*connected));
  session.endpoint = client::connection_of(*session.client)->node().text();
  return session;
}

void print_console_address(const Options& options, std::string address,
                           const console::Access& access) {
  if (access.listen.is_wildcard()) {
    address = (access.listen.is_ipv6() ? "http://[::1]" : "http://127.0.0.1") +
              address.substr(address.rfind(':'));
  }
  const std::string url = address + "/#token=" + access.token;
  if (options.json()) {
    std::cout << line({{"url", url}, {"address", address}, {"token", access.token}}) << std::endl;
  } else if (stdout_is_terminal()) {
    std::cout << "Open this address in a browser. Press Ctrl-C to stop.\n" << url << std::endl;
  } else {
    // A token that outlasts the process must not end up in a service's log.
    std::cout << (options.has("token-file") ? address + '/' : url) << std::endl;
  }
}

Result<void> serve_console(const Options& options) {
  const auto access = read_console_access(options);
  if (!access) return fail(access.error());
  const auto timeout = status_timeout(options);
  if (!timeout) return fail(timeout.error());
  const auto link_options =
      client_options(options, node_to_reach(options), std::max(*timeout, ClientOptions{}.timeout));
  if (!link_options) return fail(link_options.error());
  // A client's callbacks run with the signal mask of the thread that connects, and must not take
  // the console's signals. Until the console is connected, a signal ends the program at once.
  Result<console::Session> session = fail(Code::kClosed, "not connected");
  Result<Client> probe = fail(Code::kClosed, "not connected");
  auto connecting = transport::start_thread("hr-connect", [&] {
    session = open_console_session(options, *link_options, *timeout);
    if (!session) return;
    auto probe_link = *link_options;
    probe_link.cluster = session->client->cluster();
    probe = client::connect_on_demand(probe_link);
  });
  if (!connecting) return fail(connecting.error());
  connecting->join();
  if (!session) return fail(session.error());
  if (!probe) return fail(probe.error());

  DaemonSignals signals;
  const console::Routes routes = console::all_routes();
  console::Cache cache;
  console::NodeLink link(*link_options, std::move(*session), std::move(*probe), cache);
  const console::Site site(*access, routes, link, cache);
  const auto server = daemon::HttpServer::start(
      access->listen, [&site](const daemon::HttpRequest& http) { return site.respond(http); },
      console::Site::http_options());
  if (!server) return fail(server.error().code, "option --http: " + server.error().message);
  console::PeriodicThread slow_tasks;
  auto started = slow_tasks.start("hr-refresh", std::chrono::minutes{1}, [&] {
    const auto current = link.session();
    if (!current) return;
    for (const auto& task : routes.slow_tasks) task({Json::object(), *current, cache});
  });
  if (!started) return started;
  print_console_address(options, (*server)->url(), *access);

  while (signals.next(Millis{1000}) != DaemonSignals::Wish::kEnd) {
    for (const auto& task : routes.tasks) task();
  }
  signals.end_at_the_next([] {});
  link.close();  // The server and the cache wait for their threads, which may wait for the node.
  return {};
}

}  // namespace

int run_console(const Arguments& arguments) {
  Options options(
      "console", "[OPTION...]",
      "Serve the web console for the whole cluster, and print its address. The console is a client "
      "of one node, and runs until you interrupt it.\n\n"
      "The address contains a token. Anyone who has the token can read all jobs, and can change "
      "what the console's credential may change. To use the console from another machine, open an "
      "SSH tunnel or put a TLS proxy in front of it.");
  options.group("Access")("http", text_value("ADDRESS")->default_value("7480"),
                          "Listen at this port of loopback, or at HOST:PORT. 0 takes a free port.")(
      "read-only", "Refuse all changes, as with a viewer's credential.")(
      "token-file", text_value("FILE"),
      "Keep the token in this file, which is created if it is missing. Default: a new token at "
      "each start.")("metrics-token-file", text_value("FILE"),
                     "Keep a second token in this file, which is created if it is missing. That "
                     "token opens only /metrics, where Prometheus reads the troubles.")(
      "allow-host", texts_value("NAME"),
      "Also answer to this host name, such as a proxy's. May be repeated.")(
      "insecure-http", "Allow an --http address on the network, without encryption.");
  options.add()("trace-url", text_value("URL"),
                "Link a job's trace ID to this address, in which {id} stands for the ID.");
  declare_troubles(options);
  options.reaches_node();
  options.example("headrace console");
  options.example("headrace console --node anvil --http 8080 --read-only");
  if (const auto code = options.parse(arguments)) return *code;
  const auto served = serve_console(options);
  return served ? kDone : ended(options, served.error());
}

}  // namespace headrace::cli
