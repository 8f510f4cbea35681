#include "tools/console/site.h"

#include <algorithm>
#include <set>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "headrace/limits/console.h"
#include "nodes/daemon/http/scrape.h"
#include "tools/cli/http_json.h"
#include "tools/console/guarded.h"
#include "tools/console/web_files.h"

namespace headrace::console {
namespace {

using cli::error_response;
using cli::http_status_of;
using cli::json_response;
using daemon::HttpRequest;
using daemon::HttpResponse;

constexpr const char* kContentSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

HttpResponse lost_node_response(const Error& error) {
  Json body = cli::error_json(error);
  body["lost_node"] = true;
  return json_response(503, daemon::line(body));
}

HttpResponse wrong_method_response(const std::string& path, const std::string& method) {
  return error_response(405, {Code::kInvalid, shown(path) + " needs the method " + method},
                        {{"Allow", method}});
}

HttpResponse file_response(const HttpRequest& http) {
  const std::string path = http.path == "/" ? "/index.html" : http.path;
  const auto files = web_files();
  const auto file = std::ranges::find(files, std::string_view(path), &WebFile::path);
  if (file == files.end()) return {404, "the console has no such file; its page is at /\n"};
  if (http.is_post) return wrong_method_response(http.path, "GET");
  return {200, std::string(file->contents), std::string(file->content_type)};
}

Json query_parameters(const HttpRequest& http) {
  Json parameters = Json::object();
  for (const auto& [name, value] : http.query) {
    if (http.query.count(name) > 1) {
      parameters[name].push_back(value);
    } else {
      parameters[name] = value;
    }
  }
  return parameters;
}

Result<Json> body_parameters(const HttpRequest& http) {
  constexpr std::size_t kBodyDepth = 8;
  if (!http.query.empty())
    return fail(Code::kInvalid, "a POST takes its parameters in a JSON body, not in the query");
  if (http.body.empty()) return Json::object();
  const auto body = cli::parse_json(http.body, kBodyDepth);
  if (!body) return fail(Code::kInvalid, "invalid body: " + body.error().message);
  Json parameters = daemon::to_json(*body);
  if (!parameters.is_object()) return fail(Code::kInvalid, "the body must be a JSON object");
  return parameters;
}

Result<Json> parameters_for(const Route& route, const HttpRequest& http) {
  auto given = http.is_post ? body_parameters(http) : Result<Json>(query_parameters(http));
  if (!given) return given;
  Parameters known = route.parameters;
  if (route.kind == Route::Kind::kScan) known.emplace_back("fresh");
  for (const auto& item : given->items()) {
    if (std::ranges::count(known, item.key()) > 0) continue;
    std::string names;
    for (const auto& name : known) names += (names.empty() ? "" : ", ") + name;
    return fail(Code::kInvalid, "unknown parameter " + shown(item.key()) + "; " + http.path +
                                    " takes " + (known.empty() ? "no parameters" : names));
  }
  for (const auto& item : given->items()) {
    const auto parameter = "the parameter " + shown(item.key());
    if (item.value().is_structured())
      return fail(Code::kInvalid, parameter + " takes one value; give one string or number");
    // A script's variable that is empty by mistake must not widen a change.
    if (http.is_post && item.value() == "")
      return fail(Code::kInvalid, parameter + " is empty; give a value, or leave it out");
  }
  return given;
}

// `text` is a JSON object.
std::string with_answer_age(const std::string& text, Millis age) {
  const auto seconds = daemon::line(std::chrono::duration<double>(age).count());
  return "{\"answer_age\":" + seconds + (text == "{}" ? "" : ",") + text.substr(1);
}

Result<HttpResponse> run_route(const std::string& path, const Route& route,
                               const Request& request) {
  const auto compute = [&route, request]() -> Result<std::string> {
    return guarded([&] { return route.handler(request); }).map(daemon::line);
  };
  Cache& cache = request.cache();
  const auto key = path + request.fingerprint(route.parameters);
  if (route.kind == Route::Kind::kShared) {
    return cache.get<std::string>(key, compute).map([](const auto& text) {
      return json_response(200, *text);
    });
  }
  if (route.kind == Route::Kind::kScan) {
    const auto fresh = request.flag("fresh");
    if (!fresh) return fail(fresh.error());
    const auto scanned = cache.scan<std::string>(key, compute, *fresh);
    if (!scanned) return fail(scanned.error());
    if (!scanned->value) return json_response(202, R"({"pending":true})");
    return json_response(200, with_answer_age(*scanned->value, scanned->age));
  }
  const bool changes = route.kind == Route::Kind::kChange;
  if (changes && !request.session().why_read_only.empty())
    return fail(Code::kForbidden, request.session().why_read_only);
  const auto text = compute();
  // A change that has failed may still have had an effect.
  if (changes && route.renewal == Route::Renewal::kByServer) cache.clear();
  if (!text) return fail(text.error());
  return json_response(200, *text);
}

// Several nodes can have the same trouble with one subject, but a series may appear only once.
std::string trouble_metric(const status::Status& status) {
  using daemon::prometheus_label;
  std::set<std::string> series;
  for (const status::Trouble& trouble : status.troubles) {
    series.insert(prometheus_label("code", trouble.code) + ',' +
                  prometheus_label("severity", to_string(trouble.severity)) + ',' +
                  prometheus_label("subject", trouble.subject));
  }
  std::string text =
      "# HELP headrace_trouble 1 for each trouble that `headrace status` reports.\n"
      "# TYPE headrace_trouble gauge\n";
  for (const auto& labels : series) text += "headrace_trouble{" + labels + "} 1\n";
  return text;
}

}  // namespace

daemon::HttpOptions Site::http_options() {
  // Compression would cost more processor time than all the rest of an answer from the cache.
  return {.threads = limits::kConsoleThreads,
          .body_bytes = limits::kConsoleBodyBytes,
          .compress = false,
          .headers = {{"Content-Security-Policy", kContentSecurityPolicy},
                      {"Cross-Origin-Resource-Policy", "same-origin"},
                      {"Referrer-Policy", "no-referrer"},
                      {"X-Frame-Options", "DENY"}}};
}

HttpResponse Site::respond(const HttpRequest& http) const {
  if (!access_.knows_host(http.host)) {
    return error_response(
        {Code::kForbidden, "the console does not answer to the host " + shown(http.host) +
                               "; open the address that the console printed, or start the console "
                               "with --allow-host and this name"});
  }
  if (http.path == "/metrics") return respond_to_scrape(http);
  return http.path.starts_with("/api/") ? respond_to_api(http) : file_response(http);
}

// Without a status, the scrape must fail, because an empty answer would mean that all is well.
HttpResponse Site::respond_to_scrape(const HttpRequest& http) const {
  if (!access_.has_metrics_token(http.authorization) &&
      !access_.has_token(http.token, http.authorization)) {
    const auto* why =
        "the bearer token is missing or wrong; send the token in --metrics-token-file";
    return error_response(401, {Code::kForbidden, why}, {{"WWW-Authenticate", "Bearer"}});
  }
  if (http.is_post) return wrong_method_response(http.path, "GET");
  const auto session = link_.session();
  if (!session) return lost_node_response(session.error());
  const auto status = Request(Json::object(), *session, cache_).status();
  if (!status) return error_response(status.error());
  return {200, trouble_metric(**status), "text/plain; version=0.0.4; charset=utf-8"};
}

HttpResponse Site::respond_to_api(const HttpRequest& http) const {
  if (!access_.has_token(http.token, http.authorization)) {
    return error_response(401,
                          {Code::kForbidden,
                           "the token is missing or wrong; open the address that the console "
                           "printed, or send the header 'Authorization: Bearer TOKEN'"},
                          {{"WWW-Authenticate", "Bearer"}});
  }
  // This is no route of the table, because it must work without a node and with --read-only.
  if (http.path == "/api/sign-in") {
    return http.is_post ? json_response(200, daemon::line({{"token", access_.page_token}}))
                        : wrong_method_response(http.path, "POST");
  }
  const auto found = routes_.by_path.find(http.path);
  if (found == routes_.by_path.end()) {
    std::vector<std::string> paths;
    for (const auto& [path, route] : routes_.by_path) paths.push_back(path);
    return error_response(
        {Code::kNotFound, "unknown route " + shown(http.path) + did_you_mean(http.path, paths)});
  }
  const Route& route = found->second;
  if (const bool changes = route.kind == Route::Kind::kChange; changes != http.is_post)
    return wrong_method_response(http.path, changes ? "POST" : "GET");
  auto parameters = parameters_for(route, http);
  if (!parameters) return error_response(parameters.error());
  const auto session = link_.session();
  if (!session) return lost_node_response(session.error());

  auto response = run_route(http.path, route, Request(std::move(*parameters), *session, cache_));
  if (response) return std::move(*response);
  // The node may have gone during the request. The error of a change says more than that.
  if (!http.is_post && http_status_of(response.error().code) >= 503) {
    if (const auto now = link_.session(); !now) return lost_node_response(now.error());
  }
  return error_response(response.error());
}

}  // namespace headrace::console
