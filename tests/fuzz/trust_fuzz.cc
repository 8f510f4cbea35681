// The parsers of the certificate server, certificates, revocations, credentials, the authority's
// files, pairing, security reports and the names of private nodes. The first byte of the input
// selects the parser. Accepted input must read back the same, and no error may quote the secret key.
//
// A fuzzer cannot forge a signature, so this program also signs fuzzed contents with a fixed
// authority. The signed seeds in corpus/trust depend on kAuthoritySeed and kSecret.
#include <sodium.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "core/base/check.h"
#include "core/call/fields.h"
#include "core/trust/authority.h"
#include "core/trust/security_report.h"
#include "headrace/limits/clients.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/revocation_file.h"
#include "nodes/trust/saved_endpoints.h"
#include "tools/cli/security/authority_text.h"
#include "tools/cli/security/pairing_code.h"
#include "tools/cli/security/pairing_message.h"
#include "transport/certificates/certificate_exchange.h"
#include "transport/unix/private_nodes.h"

namespace {

using namespace headrace;
using namespace headrace::trust;
using namespace headrace::transport;

constexpr Key filled_with(unsigned char byte) {
  Key key{};
  key.fill(byte);
  return key;
}

constexpr Key kAuthoritySeed = filled_with('A');
// One repeated byte looks the same at each offset, also in base64.
constexpr Key kSecret = filled_with('S');

constexpr std::size_t kFileBytes = 16'384;  // Below the size limits of the files.

const Authority& authority() {
  static const Authority kAuthority(kAuthoritySeed);
  return kAuthority;
}

// Unlike Authority, this function signs invalid contents too.
Bytes sign_anything(std::string_view tag, BytesView contents) {
  start_sodium();
  Key public_key{};
  std::array<unsigned char, crypto_sign_SECRETKEYBYTES> secret{};
  crypto_sign_seed_keypair(public_key.data(), secret.data(), kAuthoritySeed.data());
  const Bytes message = Bytes(tag).append(contents);
  Bytes signed_data(crypto_sign_BYTES + message.size(), '\0');
  crypto_sign(reinterpret_cast<unsigned char*>(signed_data.data()), nullptr,
              reinterpret_cast<const unsigned char*>(message.data()), message.size(),
              secret.data());
  return signed_data;
}

// Looks for a part of kSecret as raw bytes, in base64 and in hexadecimal.
void check_no_secret(const Error& error) {
  for (const char* part : {"SSSSSS", "U1NTU1NT", "535353"})
    HEADRACE_CHECK(error.message.find(part) == std::string::npos);
}

// Only a certificate that the authority has issued may open.
void fuzz_signed_certificate(BytesView input) {
  if (const auto certificate = open_certificate(input, authority().public_key()))
    HEADRACE_CHECK(authority().certify(*certificate) == Bytes(input));
}

void fuzz_certificate_server_contents(BytesView contents) {
  const Bytes item = exchange_item(contents);
  const ExchangeItem read = read_exchange_item(item);
  HEADRACE_CHECK(read.state == ExchangeItem::State::kComplete && read.contents == contents);

  fuzz_signed_certificate(contents);
  if (const auto verdict = decode_verdict(contents))
    HEADRACE_CHECK(encode_verdict(*verdict) == contents);
  const auto offer = decode_offer(contents);
  if (!offer) return;
  fuzz_signed_certificate(offer->certificate);
  const Bytes encoded = encode_offer(*offer);
  HEADRACE_CHECK(encoded.size() <= kExchangeContentBytes);
  const auto again = decode_offer(encoded);
  HEADRACE_CHECK(again && again->certificate == offer->certificate);
  HEADRACE_CHECK(again->control_port == offer->control_port);
  HEADRACE_CHECK(again->data_port == offer->data_port);
}

// TCP may cut the bytes anywhere. Once the reader has decided, further bytes are an error.
void fuzz_certificate_server_stream(BytesView input) {
  bool decided = false;
  for (std::size_t size = 0; size <= input.size(); ++size) {
    const auto received = input.substr(0, size);
    const ExchangeItem item = read_exchange_item(received);
    HEADRACE_CHECK(!decided || item.state == ExchangeItem::State::kMalformed);
    decided = item.state != ExchangeItem::State::kIncomplete;
    HEADRACE_CHECK(decided || size < kExchangeItemBytes);
    if (item.state != ExchangeItem::State::kComplete) continue;
    HEADRACE_CHECK(exchange_item(item.contents) == received);
    fuzz_certificate_server_contents(item.contents);
  }
}

void check_round_trip(const Credential& credential) {
  const auto again = parse_credential(credential_text(credential));
  HEADRACE_CHECK(again && again->secret == credential.secret);
  HEADRACE_CHECK(again->certificate == credential.certificate);
  HEADRACE_CHECK(again->authority == credential.authority);
  HEADRACE_CHECK(again->second_authority == credential.second_authority);
  HEADRACE_CHECK(again->revocations.all() == credential.revocations.all());
}

void fuzz_certificate(BytesView contents) {
  const Key& signer = authority().public_key();
  const auto decoded = decode_certificate(contents);
  const Bytes signed_certificate = sign_anything(kCertificateTag, contents);
  const auto credential = make_credential(kSecret, signed_certificate, signer);
  if (!decoded) {
    // The error may quote the certificate, which is public, but nothing else.
    HEADRACE_CHECK(!credential && credential.error().message == decoded.error().message);
    return;
  }
  HEADRACE_CHECK(decode_certificate(encode_certificate(*decoded)) == *decoded);
  HEADRACE_CHECK(open_certificate(signed_certificate, signer) == *decoded);
  HEADRACE_CHECK(!open_certificate(signed_certificate, Authority(kSecret).public_key()));
  HEADRACE_CHECK(!open_certificate(sign_anything(kRevocationTag, contents), signer));
  HEADRACE_CHECK(credential.has_value() == (decoded->key == public_key_of(kSecret)));
  if (!credential) return check_no_secret(credential.error());
  // A certificate in a longer encoding than the authority's may exceed a credential's limit.
  if (contents == encode_certificate(*decoded)) check_round_trip(*credential);
}

// The input is tried as a signed revocation, and as the contents of one.
void fuzz_revocation(BytesView input) {
  Revocations unsigned_set(authority().public_key());
  if (unsigned_set.add(input))
    HEADRACE_CHECK(authority().revoke(unsigned_set.keys().at(0)) == input);

  Revocations set(authority().public_key());
  HEADRACE_CHECK(!set.add(sign_anything(kCertificateTag, input)));
  Bytes revocation = sign_anything(kRevocationTag, input);
  const auto key = key_from(input);
  HEADRACE_CHECK(set.add(revocation).has_value() == key.has_value());
  if (!key) return;
  HEADRACE_CHECK(set.contains(*key) && set.all() == std::vector{revocation});
  HEADRACE_CHECK(set.add(revocation) == false);
  revocation.at(key->front() % revocation.size()) ^= 1;
  HEADRACE_CHECK(!set.add(revocation) && set.size() == 1);
}

void fuzz_credential(std::string_view text) {
  const auto credential = parse_credential(text);
  if (!credential) return check_no_secret(credential.error());
  HEADRACE_CHECK(credential->certificate.key == public_key_of(credential->secret));
  check_round_trip(*credential);
}

// A temporary folder, which also takes the place of the user's configuration folder.
class Folder final {
 public:
  Folder() {
    std::string name = std::filesystem::temp_directory_path() / "headrace-fuzz-XXXXXX";
    HEADRACE_CHECK(::mkdtemp(name.data()) != nullptr);
    path_ = name;
    ::setenv("XDG_CONFIG_HOME", name.c_str(), 1);
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  ~Folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  std::filesystem::path write(const char* name, BytesView contents) const {
    std::ofstream file(path_ / name, std::ios::binary);
    HEADRACE_CHECK(file << contents << std::flush);
    return path_ / name;
  }

 private:
  std::filesystem::path path_;
};

std::filesystem::path write_file(const char* name, BytesView contents) {
  static const Folder kFolder;
  return kFolder.write(name, contents.substr(0, kFileBytes));
}

void fuzz_credential_file(BytesView contents) {
  const auto found = runtime::find_credential(write_file("credential", contents).native());
  if (!found) return check_no_secret(found.error());
  HEADRACE_CHECK(found->credential != nullptr);
  check_round_trip(*found->credential);
}

// No damage to the file may stop a node, or lose a revocation that is saved afterwards.
void fuzz_revoked_file(BytesView contents) {
  const auto data = write_file("revoked", contents).parent_path();
  const Credential credential{.authority = authority().public_key()};
  auto set = runtime::load_revocations(credential, data);
  HEADRACE_CHECK(set && set->add(authority().revoke(public_key_of(kSecret))));
  HEADRACE_CHECK(runtime::save_revocations(*set, data));
  const auto again = runtime::load_revocations(credential, data);
  HEADRACE_CHECK(again && again->all() == set->all());
}

void fuzz_authority_file(std::string_view text) {
  if (const auto file = cli::parse_authority(text))
    HEADRACE_CHECK(cli::parse_authority(cli::authority_text(*file)) == file);
}

void fuzz_authority_key(std::string_view text) {
  if (const auto key = parse_authority_key(text))
    HEADRACE_CHECK(parse_authority_key(authority_key_text(*key)) == key);
}

// Any user can choose these names, and a node dials what they say.
void fuzz_private_nodes(std::string_view table) {
  for (const PrivateNode& node : parse_private_nodes(table))
    HEADRACE_CHECK(node.endpoint.is_numeric() && check_dialable(node.endpoint));
}

void fuzz_security_report(BytesView bytes) {
  trust::SecurityReport report, again;
  if (!call::from_bytes(bytes, report)) return;
  const Bytes encoded = call::to_bytes(report);
  HEADRACE_CHECK(call::from_bytes(encoded, again) && call::to_bytes(again) == encoded);
}

// A further line adds one entry to an intact file, and does not hide the damage in another file.
void fuzz_issued_file(std::string_view text) {
  // The fixed authority is the previous one here, so that lines are checked against both keys.
  static const auto kSigner =
      cli::make_authority_file(kSecret, {}, authority().public_key()).value();
  const Certificate added{.key = public_key_of(kSecret), .name = "added"};
  const auto line = cli::issued_line(WallTime{}, authority().certify(added).value());
  const auto before = cli::parse_issued(text, kSigner);
  const auto after = cli::parse_issued(std::string(text) + '\n' + line, kSigner);
  if (before) {
    HEADRACE_CHECK(after && after->size() == before->size() + 1);
    HEADRACE_CHECK(after->back().certificate == added);
    return;
  }
  const auto lines = static_cast<std::size_t>(std::ranges::count(text, '\n')) + 1;
  HEADRACE_CHECK(!after && after.error() == before.error() && before.error() <= lines);
}

void fuzz_pairing_code(std::string_view text) {
  const auto code = cli::PairingCode::parse(text);
  if (!code) return check_no_secret(code.error());
  const auto again = cli::PairingCode::parse(code->text());
  HEADRACE_CHECK(again && again->text() == code->text());
  HEADRACE_CHECK(again->listener_keys().secret_key == code->listener_keys().secret_key);
}

// The new machine must be able to read whatever a grant has made it save.
void fuzz_granted_endpoints(BytesView text) {
  const auto nodes = cli::granted_endpoints(std::string(text), "anvil").nodes;
  HEADRACE_CHECK(!nodes.empty() && nodes.size() <= limits::kClientEndpoints);
  const auto path = write_file("endpoints", "");
  HEADRACE_CHECK(runtime::save_endpoints(path, {}, nodes));
  HEADRACE_CHECK(!runtime::load_endpoints(path, {}).value_or("").empty());
}

// Damage to the addresses must not lead a program to the default address.
void fuzz_endpoints_file(BytesView contents) {
  static_cast<void>(runtime::load_endpoints(write_file("endpoints", contents), {}));
  const auto own = to_base64(bytes_of(Key{})) + '\n' + std::string(contents);
  const auto list = runtime::load_endpoints(write_file("endpoints", own), {});
  HEADRACE_CHECK(!list || !list->empty());
}

void fuzz_pairing_message(BytesView bytes) {
  const auto message = cli::decode_pairing(bytes);
  if (!message) return;
  const auto again = cli::decode_pairing(cli::encode_pairing(*message));
  HEADRACE_CHECK(again && again->kind == message->kind && again->key == message->key);
  HEADRACE_CHECK(again->text == message->text && again->certificate == message->certificate);
  HEADRACE_CHECK(again->revocations == message->revocations);
  HEADRACE_CHECK(again->second_authority == message->second_authority);
  HEADRACE_CHECK(again->proof == message->proof);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const BytesView input(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0]) {
    case 'd': fuzz_certificate_server_stream(input); break;
    case 'o': fuzz_certificate_server_contents(input.substr(0, kExchangeContentBytes)); break;
    case 'c': fuzz_certificate(input); break;
    case 'r': fuzz_revocation(input); break;
    case 't': fuzz_credential(input); break;
    case 'b': fuzz_credential(std::string(kCredentialPrefix) + to_base64(input)); break;
    case 'f': fuzz_credential_file(input); break;
    case 'v': fuzz_revoked_file(input); break;
    case 'a': fuzz_authority_file(input); break;
    case 'k': fuzz_authority_key(input); break;
    case 'u': fuzz_private_nodes(input); break;
    case 's': fuzz_security_report(input); break;
    case 'i': fuzz_issued_file(input); break;
    case 'p': fuzz_pairing_code(input); break;
    case 'g': fuzz_granted_endpoints(input); break;
    case 'e': fuzz_endpoints_file(input); break;
    case 'm': fuzz_pairing_message(input); break;
    default: break;
  }
  return 0;
}
