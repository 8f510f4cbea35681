#include "core/client/add_batch.h"

#include <utility>

namespace headrace::client {
namespace {

// A joined call has one deadline, so an add may time out this much later than it asked.
constexpr Millis kDeadlineSpread{5};
// Behind this many unanswered adds, the next adds would wait at the node anyway.
constexpr std::size_t kBusyAdds = 64;
constexpr Millis kFillTime{1};

}  // namespace

bool AddBatch::is_joinable(const Request& request) {
  const auto* add = std::get_if<call::AddJobs>(&request.call);
  return request.joins && add != nullptr && add->jobs.size() == 1 &&
         add->repeat == add->jobs.front().id.has_value();
}

bool AddBatch::accepts(const Request& request) const {
  const MonoTime deadline = request.deadline.at();
  return deadline >= first_deadline_ && deadline - first_deadline_ <= kDeadlineSpread &&
         request.deadline.patience() == last_deadline_.patience() &&
         jobs_.takes(std::get<call::AddJobs>(request.call).jobs.front());
}

void AddBatch::push(MonoTime now, Request&& request, std::size_t bytes, std::size_t unanswered) {
  if (empty()) {
    first_deadline_ = request.deadline.at();
    send_at_ = unanswered >= kBusyAdds ? now + kFillTime : MonoTime{};
  }
  if (empty() || request.deadline.at() > last_deadline_.at()) last_deadline_ = request.deadline;
  jobs_.push(std::move(std::get<call::AddJobs>(request.call).jobs.front()));
  adders_.push_back(std::move(request.done));
  bytes_ += bytes;
}

OpenCall AddBatch::take() {
  OpenCall call{{jobs_.take(), last_deadline_}, std::exchange(bytes_, 0)};
  if (call::joined_add(call.request.call) != nullptr) {
    call.adders = std::move(adders_);
  } else {
    call.request.done = std::move(adders_.front());
  }
  adders_.clear();
  return call;
}

bool AddBatch::is_due(MonoTime now, std::size_t unanswered) const {
  return !empty() && (unanswered < kBusyAdds || now >= send_at_);
}

}  // namespace headrace::client
