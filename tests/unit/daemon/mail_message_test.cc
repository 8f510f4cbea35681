#include "nodes/daemon/actions/mail_message.h"

#include <algorithm>
#include <catch2/catch.hpp>

#include "support.h"

using namespace headrace;
using namespace headrace::daemon;
using namespace std::string_literals;

namespace {

std::vector<std::string> lines_of(const std::string& message) {
  std::vector<std::string> lines;
  for (std::size_t at = 0; at < message.size();) {
    const auto end = message.find("\r\n", at);
    REQUIRE(end != std::string::npos);
    lines.push_back(message.substr(at, end - at));
    at = end + 2;
  }
  return lines;
}

}  // namespace

TEST_CASE("a mail has the headers of its standard, and a body of short ASCII lines") {
  const auto message =
      mail_message({"me@here", {"a@b", "c@d"}, "Alarm"}, event_at("a.b", {{"k", "v"}}, "hi"));
  const auto lines = lines_of(message);
  const std::vector<std::string> head{"From: me@here",
                                      "To: a@b,",
                                      " c@d",
                                      "Subject: Alarm",
                                      "Date: Thu, 17 Dec 2026 05:57:38 +0000",
                                      "Message-ID: <00000000000000030000000000000004@headrace>",
                                      "Auto-Submitted: auto-generated",
                                      "MIME-Version: 1.0",
                                      "Content-Type: text/plain; charset=utf-8",
                                      "Content-Transfer-Encoding: base64",
                                      ""};
  REQUIRE(lines.size() > head.size());
  CHECK(std::equal(head.begin(), head.end(), lines.begin()));
  for (const auto& line : lines) CHECK(line.size() <= 76);
}

TEST_CASE("nothing that an event or a subject holds becomes a header or a line of its own") {
  const auto hostile = "x\r\nBcc: all@world\r\n\r\n.\r\nQUIT"s;
  const auto plain = lines_of(mail_message({"a@b", {"c@d"}, "s"}, event_at("a")));
  const auto lines = lines_of(
      mail_message({"a@b", {"c@d"}, hostile}, event_at("a", {{hostile, hostile}}, hostile)));
  for (const auto& line : lines) {
    CHECK_FALSE(line.starts_with("Bcc"));
    CHECK(line != ".");
    CHECK(line != "QUIT");
  }
  // One empty line, between head and body, whatever comes.
  CHECK(std::count(lines.begin(), lines.end(), "") == std::count(plain.begin(), plain.end(), ""));
}

TEST_CASE("a subject that is not plain is written as encoded words") {
  const auto subject = [](const std::string& text) {
    const auto lines = lines_of(mail_message({"a@b", {"c@d"}, text}, event_at("a")));
    const auto from = std::find_if(lines.begin(), lines.end(),
                                   [](const auto& line) { return line.starts_with("Subject: "); });
    std::string all = from->substr(9);
    for (auto at = from + 1; at->starts_with(" "); ++at) all += *at;
    return all;
  };
  CHECK(subject("Fl\xC3\xBCsse") == "=?UTF-8?B?RmzDvHNzZQ==?=");  // by Python's base64
  CHECK(subject("=?x") == "=?UTF-8?B?PT94?=");
  const auto folded = subject(std::string(1024, 'x'));
  CHECK(folded.starts_with("=?UTF-8?B?eHh4"));
  CHECK(folded.find("?= =?UTF-8?B?") != std::string::npos);
}

TEST_CASE("an address is one plain word that no program takes for an option") {
  for (const auto* good : {"root", "me@example.org", "a.b+c@d-e.f"}) {
    CHECK(check_mail_address(good));
  }
  for (const auto* bad :
       {"", "-oQ/tmp", "a b", "a\r\nRCPT TO:<x@y>", "a@b>", "a@b,c@d", "\xC3\xBC@b"}) {
    CHECK_FALSE(check_mail_address(bad));
  }
  CHECK(check_mail_address(std::string(254, 'a')));
  CHECK_FALSE(check_mail_address(std::string(255, 'a')));
}

// RFC 2047, section 2.
TEST_CASE("no line of an encoded subject is longer than 76 characters") {
  for (const auto* letter : {"x", "ü", "€", "😀"}) {
    std::string subject = "ü";
    for (int length = 0; length < 100; ++length, subject += letter) {
      for (const auto& line : lines_of(mail_message({"a@b", {"c@d"}, subject}, event_at("a")))) {
        REQUIRE(line.size() <= 76);
      }
    }
  }
}
