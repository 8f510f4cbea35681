#include "tools/gateway/deliveries.h"

#include "core/base/timers/leases.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/threads/clock.h"
#include "tools/console/access.h"
#include "tools/gateway/fields.h"

namespace headrace::gateway {

namespace {

constexpr std::size_t kDeliveryNameBytes = 32, kPrefixBytes = 8;

}  // namespace

Deliveries::Deliveries(Log log)
    : prefix_(console::random_token().substr(0, kPrefixBytes)), log_(std::move(log)) {}

JobOutcome Deliveries::start(RunningJob& job, const std::shared_ptr<Worker>& worker) {
  auto name = console::random_token().replace(0, kPrefixBytes, prefix_);
  const auto line = job_line(job, name, worker->stream().keys());
  if (!line) return JobOutcome::cancel("invalid arguments: " + line.error().message);
  const auto delivery = std::make_shared<Delivery>(std::move(name), job, worker);
  {
    const std::lock_guard lock(mutex_);
    by_name_[delivery->name()] = delivery;
    ++started_;
  }
  delivery->send(*line);
  return JobOutcome::later();
}

// Tokens are compared by name, so that a run outlasts a change of its token's tags or secret.
Deliveries::DeliveryPtr Deliveries::find(const Token& token, const std::string& name) const {
  const std::lock_guard lock(mutex_);
  const auto found = by_name_.find(name);
  const bool is_own = found != by_name_.end() &&
                      found->second->worker()->token().entry().name == token.entry().name;
  return is_own ? found->second : nullptr;
}

// Renews the run, or removes it if the report has an outcome. Null if the run has ended.
Deliveries::DeliveryPtr Deliveries::claim(const Token& token, const Report& report) {
  auto delivery = find(token, report.delivery);
  const std::lock_guard lock(mutex_);
  if (!delivery || !by_name_.contains(report.delivery)) return nullptr;
  delivery->renew();
  if (report.outcome) by_name_.erase(report.delivery);
  return delivery;
}

Result<bool> Deliveries::check(const Token& token, const std::vector<Report>& reports) const {
  bool may_wait = false;
  for (const Report& report : reports) {
    const auto delivery = report.keep.empty() ? nullptr : find(token, report.delivery);
    // Such a report may be logged, and the log may block.
    may_wait |= delivery || is_foreign(report.delivery);
    if (const auto fits = delivery ? delivery->check(report) : Result<void>{}; !fits)
      return fail("key 'keep' of the delivery " + report.delivery + ": ", fits.error());
  }
  return may_wait;
}

bool Deliveries::is_foreign(const std::string& name) const {
  return name.size() == kDeliveryNameBytes && !name.starts_with(prefix_);
}

void Deliveries::warn_of_foreign(const Token& token, const Report& report) {
  constexpr Millis kWarnEvery{10'000};
  {
    const std::lock_guard lock(mutex_);
    if (runtime::mono_now() < warns_again_at_) return;
    warns_again_at_ = runtime::mono_now() + kWarnEvery;
  }
  log_(LogCode::warning("gateway.foreign_report"),
       std::string(report.outcome ? "an outcome" : "a report") + " of token " +
           shown(token.entry().name) +
           " is dropped, because another gateway has sent the delivery " + shown(report.delivery) +
           ", or this gateway before its restart; the job runs again; let each worker send all its "
           "requests to one gateway");
}

Json Deliveries::apply(const Token& token, std::vector<Report>& reports) {
  constexpr Millis kWaitForCheckpoints{1000};
  const auto deadline = runtime::mono_now() + kWaitForCheckpoints;
  Json stop = Json::array(), unknown = Json::array(), unconfirmed = Json::array();
  Json rare = Json::object();  // Keys that are left out when empty.
  for (Report& report : reports) {
    const auto delivery = claim(token, report);
    if (!delivery) {
      unknown.push_back(report.delivery);
      if (!is_foreign(report.delivery)) continue;
      rare["foreign"].push_back(report.delivery);
      warn_of_foreign(token, report);
      continue;
    }
    delivery->update(report, deadline);
    if (report.outcome) {
      delivery->finish(report);
      continue;
    }
    if (auto order = delivery->stop_order(); !order.is_null()) stop.push_back(std::move(order));
    if (delivery->has_soft_notice()) rare["soft_time_limit"].push_back(report.delivery);
    if (!delivery->is_checkpoint_stored()) unconfirmed.push_back(report.delivery);
  }
  Json all{{"stop", std::move(stop)},
           {"unknown", std::move(unknown)},
           {"unconfirmed", std::move(unconfirmed)}};
  all.update(rare);
  return all;
}

Result<void> Deliveries::get_parts(const Request& request) {
  Fields query(request.query);
  const auto from = query.finish(query.number("from", 0, UINT32_MAX).value_or(0));
  if (!from) return fail(from.error());
  const auto delivery = find(*request.token, request.name);
  if (!delivery)
    return fail(Code::kNotFound,
                "the delivery " + shown(request.name) + " is unknown or has ended");
  const auto page =
      control::read_parts(delivery->job().part_reader(), *from, runtime::transfer_deadline());
  if (!page) return fail(page.error());
  Json parts = Json::array();
  for (const JobPart& part : page->parts) {
    parts.push_back({{"index", part.index},
                     {"id", part.id.hex()},
                     {"state", to_string(part.state)},
                     {"result", to_typed_json(part.result, request.keys)},
                     {"error", part.error.empty() ? Json() : Json(part.error)}});
  }
  answer(*request.exchange, {{"total", page->total},
                             {"next", page->next ? Json(*page->next) : Json()},
                             {"parts", std::move(parts)}});
  return {};
}

void Deliveries::ask_all_to_stop() {
  std::unique_lock lock(mutex_);
  const auto all = by_name_;
  lock.unlock();
  for (const auto& [name, delivery] : all) delivery->ask_to_stop();
}

void Deliveries::end_lost_runs(bool is_listening) {
  std::vector<DeliveryPtr> lost;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, delivery] : by_name_) {
      if (delivery->is_lost()) lost.push_back(delivery);
    }
    for (const auto& delivery : lost) by_name_.erase(delivery->name());
    lost_ += lost.size();
  }
  for (const auto& delivery : lost) {
    delivery->worker()->close();  // Otherwise the job could go to the same worker again.
    log_(LogCode::warning("gateway.worker_lost"),
         delivery->worker()->description() + " has not reported on job " +
             delivery->job().id().hex() + " for " +
             format_duration(timers::kHttpWorkerIsLostAfter));
    is_listening ? delivery->finish_as_lost() : delivery->hand_back();
  }
}

Deliveries::Counts Deliveries::counts() const {
  const std::lock_guard lock(mutex_);
  return {by_name_.size(), started_, lost_};
}

}  // namespace headrace::gateway
