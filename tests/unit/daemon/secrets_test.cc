#include "nodes/daemon/secrets.h"

#include <catch2/catch.hpp>

using namespace headrace;
using namespace headrace::daemon;

TEST_CASE("a URL is shown with its scheme, host and port alone") {
  CHECK(shown_url("http://h") == "http://h");
  CHECK(shown_url("http://[::1]:1/") == "http://[::1]:1/");
  CHECK(shown_url("https://h/services/T0/B0/x") == "https://h/***");
  CHECK(shown_url("http://u:p@q@h:1/@me?token=t@x#y") == "http://***@h:1/***");
  CHECK(shown_url("http://h?a@b") == "http://h?***");
  CHECK(shown_url("http://h#a") == "http://h#***");
}

TEST_CASE("a malformed URL shows no secret either") {
  CHECK(shown_url("http:/u:p@h/a b") == "http:/***@h/***");
  CHECK(shown_url("http:///u:p@h") == "http:///***");
  CHECK(shown_url("http://u:p/q@h") == "http://***");
  CHECK(shown_url("http://h&token=t") == "http://***");
  CHECK(shown_url("u:p@h:25") == "***@h:25");
  CHECK(shown_url("").empty());
}

TEST_CASE("the URLs in other text are shown without their secrets") {
  CHECK(without_secrets("curl 'https://u:p@h' && echo a@b") == "curl 'https://***@h' && echo a@b");
  CHECK(without_secrets("curl \"http://h/a b\"; ls") == "curl \"http://h/***\"; ls");
  CHECK(without_secrets("(at http://u:p'q@h:1)") == "(at http://***@h:1)");
  CHECK(without_secrets("cut: 'http://u:pass...'") == "cut: 'http://***'");
  CHECK(without_secrets("a://u@b c://v@d") == "a://***@b c://***@d");
  for (const char* text : {"no url, a@b?c", "http:// or https://", "://", "http://***@h/***"}) {
    CHECK(without_secrets(text) == text);
  }
}

TEST_CASE("passwords among the settings are not shown at all") {
  const wire::RegistrationText text{
      "a", "email", {{"user", "me"}, {"password", "pw"}, {"url", "http://u:pw@h"}}};
  const auto shown = without_secrets(text);
  CHECK(shown.settings[0].second == "me");
  CHECK(shown.settings[1].second == "***");
  CHECK(shown.settings[2].second == "http://***@h");
}
