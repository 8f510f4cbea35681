// `webhook`: posts each event as JSON, and tries again while the server can't be reached, is busy
// or fails (408, 429, 5xx). A repeat has the same Headrace-Event, the event's id.
#include "nodes/daemon/action_table.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/retry.h"
#include "nodes/daemon/transfer.h"

namespace headrace::daemon {
namespace {

constexpr Millis kWebhookTimeout{10'000};
constexpr Millis kLongestWebhook{600'000};

class WebhookAction final : public Action {
 public:
  WebhookAction(std::string url, Millis timeout, RetryPlan plan)
      : url_(std::move(url)), timeout_(timeout), plan_(plan) {}

  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    const auto body = line(to_json(event));
    const HttpPost post{url_,
                        {"Content-Type: application/json", "Headrace-Event: " + event.id.hex(),
                         "Expect:"},  // no question ahead of a large body
                        body,
                        timeout_};
    return retry(plan_, turn, [&](Millis& pause) { return transfer_.post(post, turn.stop, pause); });
  }

 private:
  const std::string url_;
  const Millis timeout_;
  const RetryPlan plan_;
  Transfer transfer_;
};

}  // namespace

Result<std::unique_ptr<Action>> make_webhook(KeyValues& settings, const ActionPlace&) {
  auto url = settings.required("url");
  if (const auto good = Transfer::check_url(url); !good) {
    settings.refuse(good.error().message);  // not the text: it may hold a password
  }
  const auto timeout = settings.seconds("timeout", kWebhookTimeout, Millis{1}, kLongestWebhook);
  const auto plan = take_retry_plan(settings);
  if (auto good = settings.done(); !good) return fail(good.error());
  return std::make_unique<WebhookAction>(std::move(url), timeout, plan);
}

}  // namespace headrace::daemon
