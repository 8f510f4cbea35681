// `email`: a mail for each event, through an SMTP server, or through the machine's own mail system
// by its program sendmail.
#include <unistd.h>

#include <algorithm>
#include <array>

#include "core/base/utf8.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/ca_file.h"
#include "nodes/daemon/actions/child_process.h"
#include "nodes/daemon/actions/mail_message.h"
#include "nodes/daemon/actions/placeholder_check.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/actions/secret_setting.h"
#include "nodes/daemon/actions/transfer.h"
#include "nodes/daemon/actions/value_template.h"
#include "nodes/daemon/host_port.h"

namespace headrace::daemon {
namespace {

constexpr Millis kMailTimeout{30'000};
constexpr Millis kLongestMail{600'000};
constexpr std::size_t kRecipients = 32;

struct MailPlan {
  SmtpMail smtp;         // server empty: sendmail
  std::string sendmail;  // the program
  MailHead head;         // The subject and the body still have their placeholders.
  RetryPlan retry;
  SecretSetting password;
  PlaceholderCheck placeholders;
};

std::string listed(const std::vector<Refusal>& refusals) {
  std::string text;
  for (const auto& [recipient, error] : refusals) {
    text += (text.empty() ? "" : "; ") + recipient + ": " + error.message;
  }
  return text;
}

class EmailAction final : public Action {
 public:
  explicit EmailAction(MailPlan plan) : plan_(std::move(plan)) {}

  // Each recipient has a fate of its own: who has the mail gets it no more, who is refused for good
  // is not asked for again.
  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    const auto filled = plan_.placeholders.check("subject", plan_.head.subject, event).and_then([&] {
      return plan_.placeholders.check("body", plan_.head.body.value_or(""), event);
    });
    if (!filled) return fail(filled.error());
    const auto message = message_for(event);
    if (!message) return fail(message.error());
    // The next attempt of a durable event goes only to the recipients that are left.
    if (!turn.once || unfinished_.event != event.id) unfinished_ = {event.id, plan_.smtp, {}};
    auto& mail = unfinished_.mail;
    auto& refused = unfinished_.refused;
    auto ours = turn;
    auto done = retry(plan_.retry, ours, [&](Millis&) -> Result<void> {
      auto password = plan_.password.read();
      if (!password) return fail(password.error());
      mail.password = std::move(*password);
      mail.message = *message;
      const auto sent =
          mail.server.empty() ? hand_over(mail, turn.stop) : transfer_.send(mail, turn.stop);
      if (!sent) return fail(sent.error());
      // Another action would send it to those, too, who have it now.
      if (sent->size() < mail.to.size()) ours.replaced = {};
      mail.to.clear();
      std::vector<Refusal> later;
      for (const auto& refusal : *sent) {
        const bool passes = may_pass(refusal.error.code);
        (passes ? later : refused).push_back(refusal);
        if (passes) mail.to.push_back(refusal.recipient);
      }
      if (later.empty()) return {};
      return fail(Code::kUnreachable, listed(later));
    });
    if (done || !may_pass(done.error().code)) unfinished_.event.reset();
    if (refused.empty()) return done;
    const auto why = listed(refused) + (done ? "" : "; " + done.error().message);
    return fail(done ? Code::kInvalid : done.error().code, why);
  }

 private:
  struct Unfinished {
    std::optional<EventId> event;
    SmtpMail mail;
    std::vector<Refusal> refused;
  };

  Result<std::string> message_for(const ActionEvent& event) const {
    MailHead head = plan_.head;
    auto subject = fill_in(head.subject, event, Escaping::kLine);
    if (!subject) return subject;
    head.subject = plan_.head.subject.empty() ? "Event " + event.topic : std::move(*subject);
    if (head.body) {
      auto body = fill_in(*head.body, event, Escaping::kNone);
      if (!body) return body;
      head.body = std::move(*body);
    }
    return mail_message(head, event);
  }

  // To one after the other: what the program returns does not tell who has a mail for several.
  Result<std::vector<Refusal>> hand_over(const SmtpMail& mail, const std::stop_token& stop) const {
    std::vector<Refusal> refused;
    for (const auto& recipient : mail.to) {
      const auto done = hand_over(mail, recipient, stop);
      if (!done && done.error().code == Code::kClosed) return fail(done.error());
      if (!done) refused.push_back({recipient, done.error()});
    }
    return refused;
  }

  // Whatever an address is, it is no option: it stands behind `--`.
  Result<void> hand_over(const SmtpMail& mail, const std::string& to,
                         const std::stop_token& stop) const {
    std::string message(mail.message);
    std::erase(message, '\r');  // its standard input has lines as other files here
    ChildProcess child;
    child.arguments = {plan_.sendmail, "-i", "-f", mail.from, "--", to};
    for (const char* const* variable = environ; *variable != nullptr; ++variable) {
      const std::string_view text(*variable);
      if (!text.starts_with("HEADRACE_CREDENTIAL=")) child.environment.emplace_back(text);
    }
    child.input = message;
    child.timeout = mail.timeout;
    const auto end = run(child, stop);
    if (!end) return fail(end.error());
    if (end->code == 0) return {};
    const bool passes = end->code == 75;  // EX_TEMPFAIL
    return fail(passes ? Code::kUnreachable : Code::kInvalid,
                "sendmail returned " + std::to_string(end->code) + ": " + shown(end->output));
  }

  const MailPlan plan_;
  Transfer transfer_;
  Unfinished unfinished_;
};

// `text` is the setting that was taken last.
std::vector<Mailbox> to_mailboxes(const std::string& text, std::size_t most, KeyValues& settings) {
  auto all = parse_mailboxes(text);
  if (!all) {
    settings.refuse(all.error().message);
  } else if (all->size() > most) {
    settings.refuse(most == 1 ? "give one address" : "more than " + std::to_string(most) + " addresses");
  }
  return std::move(all).value_or(std::vector<Mailbox>());
}

std::string own_address() {
  std::array<char, 256> host{};
  if (::gethostname(host.data(), host.size() - 1) != 0 || host[0] == '\0') return "headrace";
  return std::string("headrace@") + host.data();
}

// HOST, smtp://HOST or smtps://HOST, each with or without a port.
void take_server(SmtpMail& mail, std::string server, KeyValues& settings) {
  constexpr std::string_view kAtOnce = "smtps://";
  mail.tls_at_once = server.starts_with(kAtOnce);
  if (mail.tls_at_once || server.starts_with("smtp://")) server.erase(0, server.find('/') + 2);
  if (server.find(':') == std::string::npos || server.ends_with(']')) {
    server += mail.tls_at_once ? ":465" : ":25";
  }
  if (const auto good = parse_host_port(server); !good) settings.refuse(good.error().message);
  mail.server = std::move(server);
}

Tls take_tls(KeyValues& settings, const SmtpMail& mail, bool has_password) {
  // A password never crosses in the clear unless somebody says so.
  const bool required = mail.tls_at_once || has_password || !mail.ca_file.empty();
  const auto text = settings.text("tls", required ? "required" : "try");
  if (text == "off" && !mail.tls_at_once) return Tls::kOff;
  if (text == "off") settings.refuse("smtps:// always uses TLS; give try or required");
  if (text != "try" && text != "required") settings.refuse("give off, try or required");
  return text == "try" ? Tls::kTry : Tls::kRequired;
}

// Some mail systems deliver to "|COMMAND" and to "/FILE".
bool names_command_or_file(const std::string& recipient) {
  return recipient.starts_with('|') || recipient.starts_with('/');
}

}  // namespace

Result<std::unique_ptr<Action>> make_email(KeyValues& settings, const ActionPlace& place) {
  MailPlan plan;
  plan.sendmail = place.sendmail;
  for (const auto& recipient : to_mailboxes(settings.required("to"), kRecipients, settings)) {
    plan.smtp.to.push_back(recipient.address);
    plan.head.to.push_back(recipient.for_header());
  }
  for (const auto& sender : to_mailboxes(settings.text("from", own_address()), 1, settings)) {
    plan.smtp.from = sender.address;
    plan.head.from = sender.for_header();
  }
  plan.head.subject = settings.text("subject", "");
  plan.head.body = settings.take("body");
  plan.placeholders = PlaceholderCheck::take(settings);
  if (auto server = settings.take("smtp")) {
    take_server(plan.smtp, std::move(*server), settings);
    plan.smtp.user = settings.text("user", "");
    auto password = SecretSetting::take(settings, "password", place);
    if (!password) return fail(password.error());
    plan.password = std::move(*password);
    auto ca_file = take_ca_file(settings, place);
    if (!ca_file) return fail(ca_file.error());
    plan.smtp.ca_file = std::move(*ca_file);
    plan.smtp.tls = take_tls(settings, plan.smtp, !plan.password.empty());
  } else if (!place.trusted && std::ranges::any_of(plan.smtp.to, names_command_or_file)) {
    return place.forbid("send mail to a command or a file");
  }
  plan.smtp.timeout = settings.seconds("timeout", kMailTimeout, Millis{1}, kLongestMail);
  plan.retry = take_retry_plan(settings);
  if (auto good = settings.done(); !good) return fail(good.error());
  if (const auto now = plan.password.read(); !now) return fail(now.error());
  if (const auto now = check_ca_file(plan.smtp.ca_file); !now) return fail(now.error());
  if (plan.smtp.server.empty() && ::access(plan.sendmail.c_str(), X_OK) != 0) {
    return fail(Code::kUnreachable, "this machine has no " + plan.sendmail +
                                        ": name a mail server with smtp=HOST:PORT");
  }
  return std::make_unique<EmailAction>(std::move(plan));
}

}  // namespace headrace::daemon
