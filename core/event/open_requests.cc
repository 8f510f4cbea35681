#include "core/event/open_requests.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/base/utf8.h"
#include "headrace/limits/events.h"

namespace headrace {

bool OpenRequests::full() const { return requests_.size() >= limits::kOpenRequests; }

void OpenRequests::open(std::uint64_t number, Request request) {
  due_.emplace(request.deadline, number);
  const auto destinations = request.nodes.size();
  const auto [at, is_new] = requests_.emplace(number, Open{std::move(request), destinations});
  HEADRACE_CHECK(is_new);
  if (is_over(at->second)) end(at, outcome(at->second, true));
}

void OpenRequests::forget(std::uint64_t number) {
  const auto at = requests_.find(number);
  if (at == requests_.end()) return;
  due_.erase({at->second.request.deadline, number});
  requests_.erase(at);
}

// A node that is gone may be one of those that the request did not reach: then it counts once.
bool OpenRequests::is_over(const Open& open) {
  const auto& [request, destinations, ended, gone, bytes, answers] = open;
  if (!request.all && std::any_of(answers.begin(), answers.end(),
                                  [](const RawAnswer& answer) { return !answer.failed; })) {
    return true;
  }
  const std::size_t missed = request.parcel ? request.parcel->dropped : 0;
  return ended + std::max(gone, missed) >= destinations;
}

Result<std::vector<RawAnswer>> OpenRequests::outcome(Open& open, bool in_time) {
  auto& answers = open.answers;
  const auto& request = open.request;
  const auto where = shown(request.topic);
  if (request.all && (!answers.empty() || !in_time)) return std::move(answers);
  const auto good = std::find_if(answers.begin(), answers.end(),
                                 [](const RawAnswer& answer) { return !answer.failed; });
  if (good != answers.end()) return std::vector<RawAnswer>{std::move(*good)};
  if (!answers.empty()) {
    return fail(Code::kRequestFailed, "node " + answers.front().node.hex() +
                                          " failed to answer the request at " + where + ": " +
                                          answers.front().payload);
  }
  if (!in_time) {
    return fail(Code::kTimeout, "nobody answered the request at " + where + " in the time given");
  }
  if (request.parcel && request.parcel->dropped >= open.destinations) {
    return fail(Code::kFull, "the request at " + where +
                                 " was dropped because the buffers of all receivers are full: "
                                 "try again later");
  }
  return fail(Code::kNotFound, "nobody answers requests at " + where +
                                   ": the registered receivers are gone or did not reply");
}

OpenRequests::Requests::iterator OpenRequests::end(Requests::iterator at,
                                                   Result<std::vector<RawAnswer>> answers) {
  auto& request = at->second.request;
  due_.erase({request.deadline, at->first});
  over_.push_back({std::move(request.parcel), std::move(request.done), std::move(answers)});
  return requests_.erase(at);
}

void OpenRequests::take(const NodeId& node, const wire::EventExtras::Answer& answer,
                        BytesView params, BytesView payload) {
  const auto at = requests_.find(answer.request);
  auto* open = at == requests_.end() ? nullptr : &at->second;
  const bool asked = open != nullptr && std::find(open->request.nodes.begin(),
                                                  open->request.nodes.end(),
                                                  node) != open->request.nodes.end();
  const auto size = params.size() + payload.size() + sizeof(RawAnswer);
  const bool fits = asked && open->bytes + size <= limits::kAnswersBytes;
  if (!answer.none && !fits) ++dropped_;
  if (!asked) return;
  if (!answer.none && fits) {
    open->bytes += size;
    open->answers.push_back({node, Bytes(params), Bytes(payload), answer.failed});
  }
  if (answer.last) {
    std::erase(open->request.nodes, node);
    ++open->ended;
  }
  if (is_over(*open)) end(at, outcome(*open, true));
}

void OpenRequests::remove_member(const NodeId& node) {
  for (auto at = requests_.begin(); at != requests_.end();) {
    Open& open = at->second;
    open.gone += std::erase(open.request.nodes, node);
    at = is_over(open) ? end(at, outcome(open, true)) : std::next(at);
  }
}

void OpenRequests::tick(MonoTime now) {
  while (!due_.empty() && due_.begin()->first <= now) {
    const auto at = requests_.find(due_.begin()->second);
    end(at, outcome(at->second, false));
  }
  for (auto at = requests_.begin(); at != requests_.end();) {
    Open& open = at->second;
    const bool missed = open.request.parcel && open.request.parcel->dropped > 0;
    at = missed && is_over(open) ? end(at, outcome(open, true)) : std::next(at);
  }
}

void OpenRequests::end_all(const Error& why) {
  for (auto at = requests_.begin(); at != requests_.end();) at = end(at, fail(why));
}

}  // namespace headrace
