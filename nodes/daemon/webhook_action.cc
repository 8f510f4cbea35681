// `webhook`: posts each event as JSON, and tries again while the server can't be reached, is busy
// or fails (408, 429, 5xx). A repeat has the same Headrace-Event, the event's id.
#include "nodes/daemon/action_table.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/retry.h"
#include "nodes/daemon/secret_setting.h"
#include "nodes/daemon/transfer.h"

namespace headrace::daemon {
namespace {

constexpr Millis kWebhookTimeout{10'000};
constexpr Millis kLongestWebhook{600'000};

Result<std::string> read_webhook_url(const SecretSetting& setting) {
  auto url = setting.read();
  if (!url || !setting.in_file()) return url;
  url->erase(url->find_last_not_of(" \t") + 1);
  url->erase(0, url->find_first_not_of(" \t"));
  const auto good = Transfer::check_url(*url);
  if (good) return url;
  return fail(Code::kUnreachable, "url-file: invalid URL in the file: " + good.error().message);
}

class WebhookAction final : public Action {
 public:
  WebhookAction(SecretSetting url, Millis timeout, RetryPlan plan)
      : url_(std::move(url)), timeout_(timeout), plan_(plan) {}

  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    const auto body = line(to_json(event));
    HttpPost post{{},
                  {"Content-Type: application/json", "Headrace-Event: " + event.id.hex(),
                   "Expect:"},  // no question ahead of a large body
                  body,
                  timeout_};
    return retry(plan_, turn, [&](Millis& pause) -> Result<void> {
      auto url = read_webhook_url(url_);
      if (!url) return fail(url.error());
      post.url = std::move(*url);
      return transfer_.post(post, turn.stop, pause);
    });
  }

 private:
  const SecretSetting url_;
  const Millis timeout_;
  const RetryPlan plan_;
  Transfer transfer_;
};

}  // namespace

Result<std::unique_ptr<Action>> make_webhook(KeyValues& settings, const ActionPlace& place) {
  auto url = SecretSetting::take(settings, "url", place);
  if (!url) return fail(url.error());
  if (url->empty()) {
    settings.refuse("is required, unless url-file names a file that holds the URL");
  } else if (!url->in_file()) {
    const auto good = url->read().and_then(Transfer::check_url);
    if (!good) settings.refuse(good.error().message);  // not the text: it may hold a password
  }
  const auto timeout = settings.seconds("timeout", kWebhookTimeout, Millis{1}, kLongestWebhook);
  const auto plan = take_retry_plan(settings);
  if (auto good = settings.done(); !good) return fail(good.error());
  if (const auto now = read_webhook_url(*url); !now) return fail(now.error());
  return std::make_unique<WebhookAction>(std::move(*url), timeout, plan);
}

}  // namespace headrace::daemon
