#include "nodes/daemon/actions/mail_message.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "nodes/daemon/event_json.h"

namespace headrace::daemon {
namespace {

constexpr std::size_t kAddressBytes = 254;
constexpr std::size_t kPlainSubject = 60;  // longer ones are folded
constexpr std::size_t kWordBytes = 39;     // encoded, after "Subject: ": a line of at most 76
constexpr std::size_t kLineDigits = 76;

// Of the form that mail wants: Thu, 17 Dec 2026 05:57:38 +0000.
std::string mail_date(WallTime time) {
  static constexpr std::array kDays{"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  static constexpr std::array kMonths{"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                      "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss clock(std::chrono::floor<std::chrono::seconds>(time - day));
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%s, %02u %s %04d %02d:%02d:%02d +0000",
                kDays[std::chrono::weekday(day).c_encoding()], unsigned{date.day()},
                kMonths[unsigned{date.month()} - 1], int{date.year()},
                static_cast<int>(clock.hours().count()), static_cast<int>(clock.minutes().count()),
                static_cast<int>(clock.seconds().count()));
  return text.data();
}

bool is_plain_header_text(std::string_view text) {
  return text.size() <= kPlainSubject && text.find("=?") == std::string_view::npos &&
         std::all_of(text.begin(), text.end(), [](char c) { return c >= ' ' && c < 127; });
}

std::string encoded_words(std::string_view text) {
  std::string words;
  while (!text.empty()) {
    auto rest = text;  // a word holds whole characters
    while (!rest.empty() && text.size() - rest.size() + 4 <= kWordBytes) take_code_point(rest);
    const auto word = text.substr(0, text.size() - rest.size());
    words += (words.empty() ? "=?UTF-8?B?" : "\r\n =?UTF-8?B?") + base64(word) + "?=";
    text = rest;
  }
  return words;
}

std::string encoded_subject(std::string_view text) {
  return is_plain_header_text(text) ? std::string(text) : encoded_words(text);
}

Mailbox to_mailbox(std::string_view text) {
  const auto open = text.rfind('<');
  if (open == std::string_view::npos || !text.ends_with('>')) return {{}, std::string(text)};
  return {std::string(trim_ends(text.substr(0, open), " \"")),
          std::string(text.substr(open + 1, text.size() - open - 2))};
}

}  // namespace

std::string mail_message(const MailHead& head, const ClientEvent& event) {
  std::string message = "From: " + head.from + "\r\nTo: " + join_texts(head.to, ",\r\n ") +
                        "\r\nSubject: " + encoded_subject(head.subject) +
                        "\r\nDate: " + mail_date(event.time) + "\r\nMessage-ID: <" +
                        event.id.hex() + "@headrace>" +
                        "\r\nAuto-Submitted: auto-generated"
                        "\r\nMIME-Version: 1.0"
                        "\r\nContent-Type: text/plain; charset=utf-8"
                        "\r\nContent-Transfer-Encoding: base64\r\n\r\n";
  const auto text =
      head.body ? *head.body : to_json(event).dump(2, ' ', false, Json::error_handler_t::replace);
  const auto body = base64(text.ends_with('\n') ? text : text + "\n");
  for (std::size_t at = 0; at < body.size(); at += kLineDigits) {
    message.append(body, at, kLineDigits).append("\r\n");
  }
  return message;
}

std::string Mailbox::for_header() const {
  if (name.empty()) return address;
  const bool plain = is_plain_header_text(name) && name.find_first_of("\"\\") == std::string::npos;
  return (plain ? '"' + name + '"' : encoded_words(name)) + " <" + address + ">";
}

Result<std::vector<Mailbox>> parse_mailboxes(std::string_view text) {
  std::vector<Mailbox> all;
  bool quoted = false;
  for (std::size_t begin = 0, at = 0; at <= text.size(); ++at) {
    if (at < text.size() && text[at] == '"') quoted = !quoted;
    if (at < text.size() && (quoted || text[at] != ',')) continue;
    all.push_back(to_mailbox(trim_ends(text.substr(begin, at - begin), " ")));
    if (const auto good = check_mail_address(all.back().address); !good) return fail(good.error());
    begin = at + 1;
  }
  return all;
}

Result<void> check_mail_address(const std::string& address) {
  static constexpr std::string_view kOfLists = "<>()[],;:\\\"";
  const bool word = std::all_of(address.begin(), address.end(), [](char c) {
    return c > ' ' && c < 127 && kOfLists.find(c) == std::string_view::npos;
  });
  if (word && !address.empty() && address.size() <= kAddressBytes && address[0] != '-') return {};
  return fail(Code::kInvalid, shown(address) + " is not an email address such as me@example.org");
}

}  // namespace headrace::daemon
