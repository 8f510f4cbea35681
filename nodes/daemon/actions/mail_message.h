// The mail that tells of an event: headers and body, lines ending with CRLF, all of it ASCII.
//
// The body is base64, and what is not plain in the subject an encoded word, so nothing that an
// event holds can become a header or end the mail. Pure functions; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "headrace/event_queue.h"

namespace headrace::daemon {

struct MailHead {
  std::string from;
  std::vector<std::string> to;
  std::string subject;  // any text
  std::optional<std::string> body{};  // Any text. Unset: the event as JSON.
};

// An address as people write it: "me@example.org" or "Me <me@example.org>".
struct Mailbox {
  std::string name, address;

  std::string for_header() const;
};
// Splits a list at its commas. A name with a comma stands in quotes. kInvalid names a bad address.
Result<std::vector<Mailbox>> parse_mailboxes(std::string_view text);

std::string mail_message(const MailHead& head, const ClientEvent& event);

// kInvalid for what could be taken for something else than one address, by a server or a program.
Result<void> check_mail_address(const std::string& address);

}  // namespace headrace::daemon
