// The files that hold credentials and revocations.
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <catch2/catch.hpp>
#include <cstdlib>
#include <fstream>
#include <optional>
#include <sstream>
#include <thread>

#include "core/trust/authority.h"
#include "headrace/limits/security.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"
#include "nodes/trust/revocation_file.h"
#include "tests/unit/nodes/support.h"

namespace headrace::runtime::trust_files_test {
namespace {

namespace fs = std::filesystem;
using Catch::Contains;
using headrace::test::Variable;

trust::Key key_number(unsigned char number) {
  trust::Key key{};
  key.fill(number);
  return key;
}

void put(const fs::path& path, const std::string& text, mode_t mode = 0600) {
  fs::create_directories(path.parent_path());
  std::ofstream(path, std::ios::binary) << text;
  REQUIRE(::chmod(path.c_str(), mode) == 0);
}

std::string contents(const fs::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

std::string wrapped(const std::string& text, std::size_t width, const std::string& line_end) {
  std::string lines;
  for (std::size_t at = 0; at < text.size(); at += width)
    lines += text.substr(at, width) + line_end;
  return lines;
}

std::string name_found(std::string_view option) {
  const auto found = find_credential(option).value();
  return found.credential ? found.credential->certificate.name : "none";
}

Error refusal_of(std::string_view option) {
  const auto found = find_credential(option);
  REQUIRE(!found);
  return found.error();
}

struct Home {
  headrace::test::TemporaryDirectory directory;
  fs::path root = directory.path();
  fs::path config = root / "config/headrace";
  Variable home_variable{"HOME", root};
  Variable config_variable{"XDG_CONFIG_HOME", root / "config"};
  trust::Authority authority{key_number(1)};
  trust::Credential credential = authority.issue(key_number(2), "hall").value();
  std::string text = trust::credential_text(credential);

  std::string text_for(const std::string& name) const {
    return trust::credential_text(authority.issue(key_number(3), name).value());
  }
  trust::Revocations revoked(std::initializer_list<unsigned char> numbers) const {
    trust::Revocations set(authority.public_key());
    for (const auto number : numbers) set.add(authority.revoke(key_number(number))).value();
    return set;
  }
  std::string line_for(unsigned char number) const {
    return trust::to_base64(authority.revoke(key_number(number))) + '\n';
  }
  std::vector<trust::Key> loaded(const fs::path& data = {}) const {
    return load_revocations(credential, data).value().keys();
  }
};

TEST_CASE_METHOD(Home, "the option comes before the variable, and that before the default") {
  CHECK(name_found("") == "none");
  put(config / "credential", text_for("default"));
  CHECK(name_found("") == "default");
  CHECK(!names_credential(""));
  {
    const Variable blank("HEADRACE_CREDENTIAL", " \r\n");
    CHECK(!names_credential(""));
    CHECK(name_found("") == "default");
  }
  const Variable named("HEADRACE_CREDENTIAL", text_for("variable"));
  CHECK(names_credential(""));
  CHECK(name_found("") == "variable");
  CHECK(find_credential("").value().path.empty());
  CHECK(name_found(text) == "hall");
}

TEST_CASE_METHOD(Home, "the configuration folder ignores a relative XDG_CONFIG_HOME") {
  CHECK(config_folder() == config);
  const Variable relative("XDG_CONFIG_HOME", "config");
  CHECK(config_folder() == root / ".config/headrace");
}

TEST_CASE_METHOD(Home, "a credential survives editors, shells and mail") {
  const std::string zero(1, '\0');
  const auto variant = GENERATE(range(0, 8));
  const std::array<std::string, 8> variants{text + "\r\n",
                                            "\xEF\xBB\xBF" + text,
                                            "\xFF\xFE" + wrapped(text + "\r\n", 1, zero),
                                            "\xFE\xFF" + zero + wrapped(text, 1, zero),
                                            wrapped(text, 64, "\r\n  "),
                                            "\n \t\"" + text + "\" \n",
                                            "'" + text + "'",
                                            "\xE2\x80\x9C" + text + "\xE2\x80\x9D"};
  const auto& given = variants.at(static_cast<std::size_t>(variant));
  CHECK(name_found(given) == "hall");
  put(root / "hall.cred", given);
  CHECK(name_found((root / "hall.cred").native()) == "hall");
}

TEST_CASE_METHOD(Home, "the path of a credential may have a tilde, quotes and a line end") {
  put(root / "hrc1_a b.cred", text);
  for (const char* name : {"~/hrc1_a b.cred", "\"~/hrc1_a b.cred\"\r"})
    CHECK(find_credential(name).value().path == root / "hrc1_a b.cred");
}

TEST_CASE_METHOD(Home, "a credential in a pipe can be found twice, and has no path") {
  std::array<int, 2> ends{};
  REQUIRE(::pipe(ends.data()) == 0);
  REQUIRE(::write(ends[1], text.data(), text.size()) == static_cast<ssize_t>(text.size()));
  ::close(ends[1]);
  const auto name = "/dev/fd/" + std::to_string(ends[0]);
  CHECK(name_found(name) == "hall");
  CHECK(find_credential(name).value().path.empty());
  ::close(ends[0]);
}

TEST_CASE_METHOD(Home, "a file that is no credential is refused with the cause") {
  const std::string path = root / "file";
  CHECK(refusal_of(path).code == Code::kNotFound);
  CHECK_THAT(refusal_of(path).message, Contains(path));
  CHECK_THAT(refusal_of(root.native()).message, Contains("is a directory"));
  CHECK_THAT(refusal_of("/dev/zero").message, Contains("too large"));
  put(path, "\n");
  CHECK_THAT(refusal_of(path).message, Contains("is empty"));
  put(path, "password");
  CHECK_THAT(refusal_of(path).message, Contains("not a credential") && !Contains("password"));
  put(path, text + std::string(limits::kCredentialFileBytes - text.size(), '\n'));
  CHECK(name_found(path) == "hall");
  put(path, contents(path) + '\n');
  CHECK_THAT(refusal_of(path).message, Contains("too large"));
}

TEST_CASE_METHOD(Home, "no error quotes a mangled credential") {
  for (const auto& given : {text.substr(1), text.substr(5), text.substr(0, 30), text.substr(3, 60),
                            text + ".", "HEADRACE_CREDENTIAL=" + text, "/run/secrets/" + text,
                            wrapped(text.substr(2), 20, "\n"), text + text}) {
    const auto error = refusal_of(given);
    CHECK(error.code == Code::kInvalid);
    CHECK_THAT(error.message, !Contains(text.substr(10, 8)));
  }
}

TEST_CASE_METHOD(Home, "a credential that others can read is refused") {
  const std::string path = config / "credential";
  for (const mode_t mode : {0640U, 0604U}) {
    put(path, text, mode);
    CHECK(refusal_of("").code == Code::kForbidden);
    CHECK_THAT(refusal_of("").message, Contains("chmod 600 " + path));
    CHECK_THAT(refusal_of(path).message, Contains("chmod 600 " + path));
  }
  put(path, text, 0400);
  CHECK(name_found("") == "hall");
}

TEST_CASE_METHOD(Home, "a credential that others can change is refused") {
  const std::string path = config / "credential";
  for (const mode_t mode : {0620U, 0602U}) {
    put(path, text, mode);
    CHECK_THAT(refusal_of("").message, Contains("can change " + path));
    CHECK_THAT(refusal_of(path).message, Contains("can change " + path));
  }
  put(path, text);
  REQUIRE(::chmod(config.c_str(), 0703) == 0);
  CHECK_THAT(refusal_of("").message, Contains("chmod 700 " + config.native()));
  REQUIRE(::chmod(config.c_str(), 0775) == 0);  // As the umask 002 makes it.
  CHECK(name_found("") == "hall");
}

TEST_CASE_METHOD(Home, "a replaced file keeps its mode and the links that point to it") {
  put(root / "file", "old", 0640);
  fs::create_symlink(root / "file", root / "link");
  REQUIRE(replace_private_file(root / "link", "new"));
  CHECK(contents(root / "file") == "new");
  CHECK(fs::status(root / "file").permissions() == fs::perms{0640});
}

TEST_CASE_METHOD(Home, "a home that is not a folder has no default and no revocations") {
  const Variable nowhere("XDG_CONFIG_HOME", "/dev/null");
  CHECK(name_found("") == "none");
  CHECK(loaded().empty());
  CHECK(!save_revocations(revoked({7}), {}));
}

TEST_CASE("HEADRACE_MIGRATE takes the usual words in any case") {
  for (const char* word : {"1", "true", "YES", "On", " 1\r"}) {
    const Variable migrate("HEADRACE_MIGRATE", word);
    CHECK(wants_migration(false).value());
  }
  for (const char* word : {"", "0", "False", "no", "OFF"}) {
    const Variable migrate("HEADRACE_MIGRATE", word);
    CHECK(!wants_migration(false).value());
    CHECK(wants_migration(true).value());
  }
  const Variable migrate("HEADRACE_MIGRATE", "maybe");
  REQUIRE(!wants_migration(false));
  CHECK_THAT(wants_migration(false).error().message, Contains("'maybe'"));
}

TEST_CASE_METHOD(Home, "revocations are saved once, in a private file") {
  REQUIRE(save_revocations(revoked({7}), {}));
  REQUIRE(save_revocations(revoked({6, 7}), {}));
  CHECK(contents(config / "revoked") == line_for(7) + line_for(6));
  CHECK(fs::status(config).permissions() == fs::perms::owner_all);
  CHECK(fs::status(config / "revoked").permissions() == fs::perms{0600});
}

TEST_CASE_METHOD(Home, "a node with a data directory uses the configuration folder if it exists") {
  REQUIRE(save_revocations(revoked({7}), root / "data"));
  CHECK(!fs::exists(config));
  fs::create_directories(config);
  REQUIRE(save_revocations(revoked({8}), root / "data"));
  CHECK(loaded() == revoked({8}).keys());
  credential.revocations = revoked({9});
  CHECK(loaded(root / "data") == revoked({7, 8, 9}).keys());
}

TEST_CASE_METHOD(Home, "a torn line and the lines of another authority do no harm") {
  const auto foreign = trust::to_base64(trust::Authority(key_number(4)).revoke(key_number(5)));
  const auto cut = GENERATE(1U, 60U, 133U, 134U);
  put(config / "revoked", foreign + '\n' + line_for(6) + line_for(7).substr(0, cut));
  CHECK(loaded() == (cut == 134 ? revoked({6, 7}) : revoked({6})).keys());
  REQUIRE(save_revocations(revoked({7, 8}), {}));
  CHECK(loaded() == revoked({6, 7, 8}).keys());
  CHECK(contents(config / "revoked").starts_with(foreign));
}

TEST_CASE_METHOD(Home, "concurrent writers lose no revocation") {
  constexpr unsigned char kWriters = 8;
  std::array<bool, kWriters> saved{};
  std::vector<std::thread> writers;
  for (unsigned char i = 0; i < kWriters; ++i)
    writers.emplace_back([&, i] { saved.at(i) = save_revocations(revoked({i}), {}).has_value(); });
  for (auto& writer : writers) writer.join();
  for (const bool one : saved) CHECK(one);
  CHECK(loaded() == revoked({0, 1, 2, 3, 4, 5, 6, 7}).keys());
}

TEST_CASE_METHOD(Home, "a file of revocations that cannot be read is an error") {
  fs::create_directories(root / "data/revoked");
  CHECK(!load_revocations(credential, root / "data"));
  put(config / "revoked", std::string(limits::kRevokedFileBytes, 'x'));
  CHECK(loaded().empty());
  put(config / "revoked", std::string(limits::kRevokedFileBytes + 1, 'x'));
  CHECK(!load_revocations(credential, {}));
}

TEST_CASE_METHOD(Home, "creating a private file never overwrites a file, and leaves no draft") {
  REQUIRE(check_can_create(root / "file"));
  REQUIRE(create_private_file(root / "file", "first"));
  const auto again = create_private_file(root / "file", "second");
  REQUIRE(!again);
  CHECK(again.error().code == Code::kInUse);
  CHECK(contents(root / "file") == "first");
  CHECK(std::distance(fs::directory_iterator(root), fs::directory_iterator()) == 1);
}

}  // namespace
}  // namespace headrace::runtime::trust_files_test
