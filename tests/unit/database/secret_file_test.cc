#include "nodes/database/secret_file.h"

#include <sys/stat.h>

#include <catch2/catch.hpp>
#include <fstream>

#include "headrace/limits/daemon.h"
#include "nodes/database/drivers.h"
#include "tests/unit/nodes/support.h"

namespace headrace::database {
namespace {

using namespace std::string_literals;

struct SecretFile {
  const std::string& with(const std::string& bytes) const {
    std::ofstream(path, std::ios::binary) << bytes;
    ::chmod(path.c_str(), 0600);
    return path;
  }
  // The secret, or the error.
  std::string read(const std::string& bytes) const {
    const auto secret = read_secret_file(with(bytes));
    return secret ? *secret : secret.error().message;
  }

  test::TemporaryDirectory folder;
  const std::string path = (folder.path() / "password").string();
};

}  // namespace

TEST_CASE("A secret file is read as editors and shells save it") {
  const SecretFile file;
  for (const auto& bytes : {"p \xC3\xBC"s, "p \xC3\xBC\n"s, "\r\np \xC3\xBC\r\n\r\n"s,
                            "p \xC3\xBC\r"s, "\xEF\xBB\xBFp \xC3\xBC\r\n"s,
                            "\xFF\xFEp\0 \0\xFC\0\r\0\n\0"s, "\xFE\xFF\0p\0 \0\xFC\0\n"s}) {
    CAPTURE(bytes);
    CHECK(file.read(bytes) == "p \xC3\xBC");
  }
  for (const auto& bytes :
       {" p \n"s, " p \n  \n"s, "\t\r\n p \r\n \xC2\xA0"s, "\xEF\xBB\xBF \n p "s}) {
    CAPTURE(bytes);
    CHECK(file.read(bytes) == " p ");
  }
  CHECK(file.read("  \n") == "  ");
  CHECK(file.read("\xFF\xFE\x3D\xD8\x00\xDE"s) == "\xF0\x9F\x98\x80");
}

TEST_CASE("The error of a secret file names the file and the cause, but not the contents") {
  const SecretFile file;
  const auto refusal = "cannot read " + file.path + ": ";
  CHECK(read_secret_file(file.path).error().message ==
        "cannot open " + file.path + ": No such file or directory");
  CHECK(file.read("") == refusal + "it is empty");
  CHECK(file.read("\xEF\xBB\xBF\r\n") == refusal + "it is empty");
  CHECK(file.read(" \n \n") == refusal + "it is empty");
  CHECK(file.read("a\nb") == refusal + "it has several lines; write only the secret into it");
  for (const auto& bytes : {"p\xFC"s, "p\0w\0"s, "\xFF\xFEp\0w"s}) {
    CHECK(file.read(bytes) == refusal + "its encoding is unknown; save it as UTF-8");
  }
  const std::string longest(limits::kSecretFileBytes, 'x');
  CHECK(file.read(longest) == longest);
  CHECK(file.read(longest + "x").ends_with("is too large; the limit is 32768 bytes"));
  CHECK(read_secret_file("https://h/sesame").error().message.find("sesame") == std::string::npos);
}

TEST_CASE("A pipe is no secret file, and does not block the reader") {
  const SecretFile file;
  REQUIRE(::mkfifo(file.path.c_str(), 0600) == 0);
  CHECK(read_secret_file(file.path).error().message.ends_with("it is not a regular file"));
}

TEST_CASE("A password file serves a PostgreSQL URL that has no password") {
  const SecretFile file;
  CHECK_FALSE(to_source("postgresql://u@h/d", file.path));
  CHECK_FALSE(to_source("postgresql://u@h/d", file.with("p")).value().url_has_password);
  CHECK(to_source("sqlite:a.db", file.path).error().message == kSqliteHasNoPassword);
  for (const char* url : {"postgresql://u:p@h/d", "postgresql://h/d?password=p"}) {
    CHECK(to_source(url).value().url_has_password);
    CHECK(to_source(url).value().shown == "postgresql://h/d");
    CHECK(to_source(url, file.path).error().message == kPasswordTwice);
  }
}

TEST_CASE("A URL is refused if errors would show its password as another part") {
  for (const std::string rest : {"h/d&password=p", "h/d Password=p", "h;password=p", "u:p/d",
                                 "h:1,u:p", "h?password=p@q", "h:1?a=b&password=p@q"}) {
    CAPTURE(rest);
    CHECK_FALSE(parse_url("postgresql://" + rest));
  }
  CHECK_FALSE(parse_url("sqlite+pysqlcipher://:p@/a.db"));
  for (const std::string rest : {"", "u:p?q@h:1/d", "[::1]:1,h:2,g/d", "u:password=p@h:/d",
                                 "u@/d?host=/run&password=p:q", "%2Frun:1/a:b"}) {
    CAPTURE(rest);
    CHECK(parse_url("postgresql://" + rest));
  }
  CHECK(parse_url("sqlite:///home/me@work/a.db"));
}

}  // namespace headrace::database
