#include "nodes/daemon/actions/smtp_talk.h"

#include <catch2/catch.hpp>

using headrace::daemon::SmtpTalk;

TEST_CASE("each recipient's answer is known, whatever lines it comes in") {
  SmtpTalk talk;
  talk.received("220 ready\r\n");
  talk.sent("MAIL FROM:<me@example.org>\r\n");
  talk.received("250 ok\r\n");
  talk.sent("RCPT TO:<a@example.org>\r\n");
  talk.received("250 ok\r\n");
  talk.sent("RCPT TO:<b@example.org>\r\n");
  talk.received("550-5.1.1 no such\r\n");
  CHECK(talk.recipients().size() == 1);
  talk.received("550 5.1.1 user\r\n");
  talk.sent("RCPT TO:<c@example.org>\r\n");
  talk.received("450-4.2.0 later\r\n450\r\n");
  talk.sent("DATA\r\n");
  CHECK(talk.last().status == 0);  // what was said before is no answer to it
  talk.received("354 go on\r\n");
  CHECK(talk.last().status == 354);
  REQUIRE(talk.recipients().size() == 3);
  CHECK(talk.recipients()[0].status == 250);
  CHECK(talk.recipients()[1].text == "550 5.1.1 no such 5.1.1 user");
  CHECK(talk.recipients()[2].status == 450);
  talk.sent("QUIT\r\n");
  talk.received("221 bye\r\n");
  CHECK(talk.last().status == 354);
}

TEST_CASE("what is no answer of a mail server is passed over, and a long one is cut") {
  SmtpTalk talk;
  talk.sent("CONNECT mail.example.org:25 HTTP/1.1\r\n\r\n");
  talk.received("HTTP/1.1 200 OK\r\n\r\n");
  CHECK(talk.last().status == 0);
  for (int i = 0; i < 1000; ++i) talk.received("550-" + std::string(300, 'x') + "\r\n");
  CHECK(talk.last().status == 550);
  CHECK(talk.last().text.size() < 1000);
}
