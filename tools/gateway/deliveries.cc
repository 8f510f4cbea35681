#include "tools/gateway/deliveries.h"

#include <set>

#include "core/base/timers/leases.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/threads/clock.h"
#include "tools/gateway/fields.h"

namespace headrace::gateway {

JobOutcome Deliveries::start(RunningJob& job, const std::shared_ptr<Worker>& worker) {
  const auto delivery = std::make_shared<Delivery>(job, worker);
  {
    const std::lock_guard lock(mutex_);
    by_name_[delivery->name()] = delivery;
    ++started_;
  }
  delivery->send();
  return JobOutcome::later();
}

// Tokens are compared by name, so that a run outlasts a change of its token's tags or secret.
Deliveries::DeliveryPtr Deliveries::find(const Token& token, const std::string& name) const {
  const std::lock_guard lock(mutex_);
  const auto found = by_name_.find(name);
  const bool is_own =
      found != by_name_.end() && found->second->worker().token().entry().name == token.entry().name;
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

Result<void> Deliveries::post_reports(const Request& request) {
  auto reports = read_reports_body(request.body);
  if (!reports) return fail(reports.error());
  bool may_wait = false;
  for (const Report& report : *reports) {
    const auto delivery = report.keep.empty() ? nullptr : find(*request.token, report.delivery);
    if (!delivery) continue;
    if (const auto fits = delivery->check(report); !fits)
      return fail("key 'keep' of the delivery " + report.delivery + ": ", fits.error());
    may_wait = true;
  }
  auto task = [this, exchange = request.exchange, token = request.token,
               all = std::make_shared<std::vector<Report>>(std::move(*reports))] {
    answer(*exchange, apply(*token, *all));
    return Result<void>{};
  };
  if (!may_wait) return task();
  tasks_.start(request.exchange, request.body.size(), std::move(task));
  return {};
}

Json Deliveries::apply(const Token& token, std::vector<Report>& reports) {
  constexpr Millis kWaitForCheckpoints{1000};
  const auto deadline = runtime::mono_now() + kWaitForCheckpoints;
  Json stop = Json::array(), unknown = Json::array(), unconfirmed = Json::array();
  for (Report& report : reports) {
    const auto delivery = claim(token, report);
    if (!delivery) {
      unknown.push_back(report.delivery);
      continue;
    }
    delivery->update(report, deadline);
    if (report.outcome) {
      delivery->finish(report);
      continue;
    }
    if (auto order = delivery->stop_order(); !order.is_null()) stop.push_back(std::move(order));
    if (!delivery->is_checkpoint_stored()) unconfirmed.push_back(report.delivery);
  }
  return {{"stop", std::move(stop)},
          {"unknown", std::move(unknown)},
          {"unconfirmed", std::move(unconfirmed)}};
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
                     {"result", to_typed_json(part.result)},
                     {"error", part.error.empty() ? Json() : Json(part.error)}});
  }
  answer(*request.exchange, {{"total", page->total},
                             {"next", page->next ? Json(*page->next) : Json()},
                             {"parts", std::move(parts)}});
  return {};
}

void Deliveries::ask_all_to_stop() {
  std::set<std::shared_ptr<Worker>> workers;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, delivery] : by_name_)
      workers.insert(delivery->worker().shared_from_this());
  }
  for (const auto& worker : workers) worker->ask_runs_to_stop();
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
    delivery->worker().close();  // Otherwise the job could go to the same worker again.
    log_(LogCode::warning("gateway.worker_lost"),
         "a worker of token " + shown(delivery->worker().token().entry().name) +
             " has not reported on job " + delivery->job().id().hex() + " for " +
             format_duration(timers::kHttpWorkerIsLostAfter));
    is_listening ? delivery->finish_as_lost() : delivery->hand_back();
  }
}

Deliveries::Counts Deliveries::counts() const {
  const std::lock_guard lock(mutex_);
  return {by_name_.size(), started_, lost_};
}

}  // namespace headrace::gateway
