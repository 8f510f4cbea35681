// `webhook`: sends an HTTP request for each event, and tries again while the server can't be
// reached, is busy or fails (408, 429, 5xx). A repeat has the same Headrace-Event, the event's id.
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/actions/webhook_request.h"

namespace headrace::daemon {
namespace {

class WebhookAction final : public Action {
 public:
  WebhookAction(WebhookRequest request, RetryPlan plan)
      : request_(std::move(request)), plan_(plan) {}

  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    return retry(plan_, turn, [&](Millis& pause) {
      std::string body;
      return request_.check_placeholders(event)
          .and_then([&] { return request_.make(event, body); })
          .and_then([&](const HttpPost& post) { return transfer_.post(post, turn.stop, pause); });
    });
  }

 private:
  const WebhookRequest request_;
  const RetryPlan plan_;
  Transfer transfer_;
};

}  // namespace

Result<std::unique_ptr<Action>> make_webhook(KeyValues& settings, const ActionPlace& place) {
  auto request = WebhookRequest::take(settings, place);
  if (!request) return fail(request.error());
  const auto plan = take_retry_plan(settings);
  if (auto good = settings.done(); !good) return fail(good.error());
  std::string body;
  if (const auto trial = request->make({}, body); !trial) return fail(trial.error());
  return std::make_unique<WebhookAction>(std::move(*request), plan);
}

}  // namespace headrace::daemon
