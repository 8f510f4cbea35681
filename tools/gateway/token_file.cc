#include "tools/gateway/token_file.h"

#include <sodium.h>

#include "core/base/utf8.h"
#include "headrace/limits/gateway.h"
#include "nodes/daemon/node_file.h"
#include "nodes/runtime/setup.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"

namespace headrace::gateway {
namespace {

Result<void> read_token_tags(const Value& value, TokenEntry& token) {
  const auto* form = R"(write the tags with quoted values, as in tags = { os = "windows" })";
  const auto* tags = value.get_if<ParamSet>();
  if (tags == nullptr) return fail(Code::kInvalid, form);
  for (const auto& [name, tag] : *tags) {
    const auto* text = tag.get_if<std::string>();
    if (text == nullptr) return fail(Code::kInvalid, form);
    token.tags.emplace(name, *text);
  }
  return runtime::check_tags(token.tags);
}

// No error quotes a hash, because the secret may stand in its place by mistake.
Result<void> read_token_key(const daemon::FileTable::Key& key, const std::filesystem::path& folder,
                            TokenEntry& token) {
  if (key.name == "tags") return read_token_tags(key.value, token);
  if (key.name != "name" && key.name != "sha256" && key.name != "credential") {
    return fail(Code::kInvalid, "unknown key " + shown(key.name) +
                                    "; a token has the keys name, sha256, credential and tags");
  }
  const auto* text = key.value.get_if<std::string>();
  if (text == nullptr || text->empty())
    return fail(Code::kInvalid, shown(key.name) + " must be a string that is not empty");
  if (key.name == "name") {
    token.name = *text;
    return runtime::check_node_name(token.name);
  }
  if (key.name == "sha256") {
    token.hash = from_hex(*text, crypto_hash_sha256_BYTES).value_or("");
    if (!token.hash.empty() && token.hash != hash_of_secret("")) return {};
    return fail(Code::kInvalid,
                "'sha256' must be the hash of a secret that is not empty, in 64 hexadecimal "
                "digits; make an entry with `headrace gateway token NAME`");
  }
  token.credential = text->starts_with("~/") ? runtime::expand_path(*text)
                                             : folder / runtime::expand_service_secret(*text);
  return read_token_certificate(token.credential).map([&token](const Bytes& certificate) {
    token.certificate = certificate;
  });
}

Result<void> check_next_token(const TokenEntry& token, const std::vector<TokenEntry>& earlier) {
  if (token.name.empty() || token.hash.empty())
    return fail(Code::kInvalid, "a token needs the keys name and sha256");
  if (earlier.size() == limits::kGatewayTokens)
    return fail(Code::kInvalid, "too many tokens; the limit is " + std::to_string(earlier.size()));
  for (const TokenEntry& other : earlier) {
    if (other.name != token.name && other.hash != token.hash) continue;
    return fail(Code::kInvalid, "the token " + shown(other.name) + " above has the same " +
                                    (other.name == token.name ? "name" : "secret") +
                                    "; delete one of the two entries");
  }
  return {};
}

}  // namespace

Bytes hash_of_secret(std::string_view secret) {
  Bytes hash(crypto_hash_sha256_BYTES, '\0');
  crypto_hash_sha256(reinterpret_cast<unsigned char*>(hash.data()),
                     reinterpret_cast<const unsigned char*>(secret.data()), secret.size());
  return hash;
}

Result<Bytes> read_token_certificate(const std::filesystem::path& credential) {
  const auto found = runtime::find_credential(credential.native());
  if (!found) return fail(found.error());
  if (found->path.empty()) return fail(Code::kInvalid, "a token's credential must be a file");
  if (found->credential->certificate.role != trust::Role::kNode)
    return found->credential->signed_certificate;
  return fail(Code::kInvalid,
              "the credential " + printable(credential.native()) +
                  " has the role node, which a token may not have; make another with `headrace "
                  "keygen NAME --role worker --topic TOPIC`, or with --role client");
}

Result<std::vector<TokenEntry>> read_token_file(const std::filesystem::path& path) {
  const auto tables = daemon::read_file_tables(path, "token");
  if (!tables) return fail(tables.error());
  const auto folder = runtime::expand_path(path).parent_path();
  std::vector<TokenEntry> tokens;
  for (const daemon::FileTable& table : *tables) {
    TokenEntry token;
    for (const auto& key : table.keys) {
      if (const auto read = read_token_key(key, folder, token); !read)
        return fail(read.error().code, key.where + read.error().message);
    }
    if (const auto good = check_next_token(token, tokens); !good)
      return fail(good.error().code, table.where + good.error().message);
    tokens.push_back(std::move(token));
  }
  return tokens;
}

}  // namespace headrace::gateway
