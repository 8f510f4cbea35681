// `headrace gateway token`: makes a secret, and the entry for the token file.
#include <unistd.h>

#include <iostream>

#include "core/base/utf8.h"
#include "nodes/runtime/setup.h"
#include "nodes/trust/private_file.h"
#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/options.h"
#include "tools/console/access.h"
#include "tools/gateway/token_file.h"

namespace headrace::cli {
namespace {

// A JSON string is a TOML string, except that TOML also escapes DEL.
std::string toml_string(const std::string& text) {
  std::string quoted;
  for (const char c : line(Json(text))) quoted += c == '\x7F' ? "\\u007F" : std::string(1, c);
  return quoted;
}

// The entry begins with a line end, because the file that it is appended to may lack its last one.
std::string token_entry_text(const gateway::TokenEntry& token) {
  std::string text = "\n[[token]]\nname = " + toml_string(token.name) +
                     "\nsha256 = " + toml_string(to_hex(token.hash)) + '\n';
  if (!token.credential.empty()) text += "credential = " + toml_string(token.credential) + '\n';
  const char* separator = "tags = { ";
  for (const auto& [key, value] : token.tags) {
    text += std::exchange(separator, ", ") + toml_string(key) + " = " + toml_string(value);
  }
  return token.tags.empty() ? text : text + " }\n";
}

Result<gateway::TokenEntry> requested_token(const Options& options) {
  gateway::TokenEntry token{.name = options.text("name"),
                            .credential = options.text_or_empty("credential")};
  for (const auto& tag : options.all("tag")) {
    const auto equals = tag.find('=');
    if (equals == std::string::npos ||
        !token.tags.emplace(tag.substr(0, equals), tag.substr(equals + 1)).second)
      return fail(Code::kInvalid,
                  "invalid --tag " + shown(tag) + "; give each key once, as KEY=VALUE");
  }
  if (const auto good = runtime::check_node_name(token.name); !good) return fail(good.error());
  if (const auto good = runtime::check_tags(token.tags); !good) return fail(good.error());
  return token;
}

}  // namespace

int run_gateway_token(const Arguments& arguments) {
  Options options("gateway token", "NAME [OPTION...]",
                  "Make a token named NAME. The entry for the gateway's token file goes to "
                  "standard output, and the secret goes to standard error. The entry has only a "
                  "hash, so the secret cannot be shown again.");
  options.positional("name");
  options.add()("credential", text_value("FILE"),
                "The credential that the token stands for, from \"headrace keygen\". A cluster "
                "without credentials needs none.")(
      "tag", texts_value("KEY=VALUE"), "A tag of the token's workers. May be repeated.");
  options.example("headrace gateway token shop --credential shop.cred >> tokens.toml");
  if (const auto code = options.parse(arguments)) return *code;
  auto token = requested_token(options);
  if (!token) return options.wrong(token.error().message);
  // The folder of the token file is unknown here, and a service's folder exists only in the service.
  if (!token->credential.empty() && !token->credential.starts_with("$CREDENTIALS_DIRECTORY/")) {
    if (const auto read = gateway::read_token_certificate(token->credential); !read)
      return failure(read.error());
    token->credential = runtime::expand_path(token->credential);
  }
  const auto secret = "hrg1_" + console::random_token();
  token->hash = gateway::hash_of_secret(secret);
  const auto entry = token_entry_text(*token);
  if (options.json()) {
    std::cout << line({{"name", token->name}, {"secret", secret}, {"entry", entry}}) << '\n';
  } else if (std::cout << entry << std::flush) {
    if (::isatty(STDERR_FILENO) != 0) std::cerr << "The token's secret is shown only this once:\n";
    std::cerr << secret << '\n';
  }
  return kDone;
}

}  // namespace headrace::cli
