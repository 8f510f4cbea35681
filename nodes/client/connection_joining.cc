// How a Connection joins consecutive adds into one call (core/call/joined_adds.h).
//
// Adds gather until the client's thread comes to send them, so a single add waits for no other
// add. While many adds are unanswered, the thread lets the next call fill up for a moment.
#include <algorithm>
#include <utility>

#include "nodes/client/connection.h"
#include "transport/system/thread.h"

namespace headrace::client {
namespace {

// A joined call has one deadline, so an add may time out this much later than it asked.
constexpr Millis kDeadlineSpread{5};
constexpr std::size_t kBusyAdds = 64;  // Unanswered adds, behind which the next ones would wait.
constexpr Millis kFillTime{1};

// Runs the callback of each add with its own answer.
Request::Done fan_out(std::shared_ptr<const std::vector<Request::Done>> adders,
                      std::vector<JobId> ids) {
  return [adders = std::move(adders), ids = std::move(ids)](const Result<Answer>& joined) {
    for (std::size_t i = 0; i < ids.size(); ++i) {
      auto answer = call::single_answer(joined, i);
      if (!joined && joined.error().code == Code::kOutcomeUnknown) {
        // Connection::given_up() has named the first job.
        std::string& message = answer.error().message;
        const auto first = ids.front().hex();
        if (const auto at = message.find(first); at != std::string::npos)
          message.replace(at, first.size(), ids[i].hex());
      }
      const transport::ChildEndsHere forked;
      (*adders)[i](std::move(answer));
    }
  };
}

}  // namespace

bool Connection::may_join(const Request& request) const {
  const auto* add = std::get_if<call::AddJobs>(&request.call);
  return request.joins && online_ && supports(hello_.level(), Feature::kJoinedAdds) &&
         add != nullptr && add->jobs.size() == 1 && add->repeat == add->jobs.front().id.has_value();
}

// Returns whether the client's thread must be woken.
bool Connection::join(Request& request, std::size_t bytes) {
  NewJob& job = std::get<call::AddJobs>(request.call).jobs.front();
  const auto deadline = request.deadline;
  const bool in_time =
      deadline >= joining_.first_deadline && deadline - joining_.first_deadline <= kDeadlineSpread;
  if (!in_time || !joining_.jobs.takes(job)) end_joining();
  const bool first = joining_.jobs.empty();
  if (first) {
    joining_.first_deadline = joining_.deadline = deadline;
    joining_.send_at = joined_adds_ >= kBusyAdds ? Steady::now() + kFillTime : Steady::time_point{};
  }
  joining_.deadline = std::max(joining_.deadline, deadline);
  joining_.jobs.push(std::move(job));
  joining_.adders.push_back(std::move(request.done));
  joining_.bytes += bytes;
  if (!joining_.jobs.full()) return first;
  end_joining();
  return true;
}

void Connection::end_joining_if_due() {
  if (joining_.jobs.empty()) return;
  if (joined_adds_ < kBusyAdds || Steady::now() >= joining_.send_at) end_joining();
}

void Connection::end_joining() {
  if (joining_.jobs.empty()) return;
  const auto number = ++last_call_;
  Pending pending{{joining_.jobs.take(), joining_.deadline}, std::exchange(joining_.bytes, 0)};
  give_ids(pending.request.call);
  if (const auto* add = call::joined_add(pending.request.call)) {
    std::vector<JobId> ids;
    ids.reserve(add->jobs.size());
    for (const NewJob& job : add->jobs) ids.push_back(job.id.value_or(JobId{}));
    last_call_ += ids.size();  // For split_joined_adds().
    joined_adds_ += ids.size() - 1;
    pending.adders = std::make_shared<std::vector<Request::Done>>(std::move(joining_.adders));
    pending.request.done = fan_out(pending.adders, std::move(ids));
  } else {
    pending.request.done = std::move(joining_.adders.front());
  }
  joining_.adders.clear();
  open_call(number, std::move(pending));
  send_adds();
}

// For a node of an earlier release, which would store all jobs of a call or none.
void Connection::split_joined_adds() {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, pending] : pending_) {
    if (pending.adders) numbers.push_back(number);
  }
  for (const auto number : numbers) {
    Pending joined = remove(pending_.find(number));
    auto& add = std::get<call::AddJobs>(joined.request.call);
    for (std::size_t i = 0; i < add.jobs.size(); ++i) {
      const auto bytes = call::bytes_of(add.jobs[i]);
      Request request{
          call::single_add(add, i), joined.request.deadline, {}, std::move((*joined.adders)[i])};
      open_call(number + 1 + i,
                {std::move(request), bytes, joined.lane, joined.sent, joined.owner});
      pending_.at(number + 1 + i).parked = joined.parked;
    }
  }
}

}  // namespace headrace::client
