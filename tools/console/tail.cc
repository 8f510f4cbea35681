#include "tools/console/tail.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "headrace/limits/console.h"
#include "nodes/threads/poll.h"
#include "tools/console/request.h"

namespace headrace::console {
namespace {

constexpr Millis kTailLooksEvery{50};

Json tail_gap(const char* reason, Json missed = nullptr) {
  return {{"gap", reason}, {"missed", std::move(missed)}};
}

// A string is cut between two characters, so that it does not turn into base64.
void shorten_tailed_payload(Bytes& payload) {
  if (payload.size() <= limits::kConsoleTailPayload) return;
  constexpr std::size_t kLongestCharacter = 4;
  for (std::size_t less = 0; less < kLongestCharacter; ++less) {
    if (is_utf8(BytesView(payload).substr(0, limits::kConsoleTailPayload - less))) {
      payload.resize(limits::kConsoleTailPayload - less);
      return;
    }
  }
  payload.resize(limits::kConsoleTailPayload);
}

Json tail_entry(ClientEvent event, std::size_t params_bytes) {
  const std::size_t payload_bytes = event.payload.size();
  const bool omits_params = params_bytes > limits::kConsoleTailParams;
  if (omits_params) event.params = {};
  shorten_tailed_payload(event.payload);
  return {{"event", daemon::to_json(event)},
          {"payload_bytes", payload_bytes},
          {"payload_cut", event.payload.size() < payload_bytes},
          {"params_omitted", omits_params}};
}

std::uint64_t first_tail_cursor() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::floor<Micros>(now).count());
}

}  // namespace

Result<std::shared_ptr<Tail>> Tail::open(std::shared_ptr<Client> client, std::string topic,
                                         std::string where, Millis keep, Millis timeout) {
  auto tail =
      std::make_shared<Tail>(std::move(client), std::move(topic), std::move(where), timeout);
  auto events = tail->subscribe();
  if (!events) return fail(events.error());
  tail->extend(keep);
  tail->thread_ =
      std::jthread([self = tail.get(), first = std::move(*events)](
                       const std::stop_token& stop) mutable { self->run(stop, std::move(first)); });
  return tail;
}

Tail::Tail(std::shared_ptr<Client> client, std::string topic, std::string where, Millis timeout)
    : client_(std::move(client)),
      topic_(std::move(topic)),
      where_(std::move(where)),
      timeout_(timeout),
      first_cursor_(first_tail_cursor()),
      cursor_(first_cursor_) {}

bool Tail::extend(Millis keep) {
  const transport::MutexLock lock(mutex_);
  ends_at_ = std::max(ends_at_, Clock::now() + keep);
  return !ended_;
}

void Tail::expire() {
  const transport::MutexLock lock(mutex_);
  ends_at_ = {};
}

bool Tail::has_ended() const {
  const transport::MutexLock lock(mutex_);
  return ended_;
}

Json Tail::read(std::uint64_t after) const {
  const transport::MutexLock lock(mutex_);
  const std::uint64_t removed = cursor_ - entries_.size();
  Json entries = Json::array();
  if (after < first_cursor_ || after > cursor_) {
    if (after != 0) entries.push_back(tail_gap("restarted"));
    after = removed;
  } else if (after < removed) {
    entries.push_back(tail_gap("overflow", removed_gap_ > after ? Json() : Json(removed - after)));
    after = removed;
  }
  for (auto index = after - removed; index < entries_.size(); ++index) {
    entries.push_back(entries_[index]);
  }
  return {{"entries", std::move(entries)}, {"cursor", cursor_}};
}

Result<ClientSubscription> Tail::subscribe() const {
  // Publishers wait for a full buffer only if that buffer would drop the newest event.
  return client_->subscribe(topic_, {.where = where_, .overflow = Overflow::kDropOldest}, timeout_);
}

void Tail::run(const std::stop_token& stop, ClientSubscription first) {
  listen(stop, std::move(first));
  const auto ends = [&] { return should_end(stop); };
  while (
      !runtime::Poll(kTailLooksEvery, runtime::mono_now() + limits::kConsoleTailRest).until(ends)) {
    if (auto events = subscribe()) listen(stop, std::move(*events));
  }
}

bool Tail::should_end(const std::stop_token& stop) {
  const transport::MutexLock lock(mutex_);
  ended_ = ended_ || stop.stop_requested() || Clock::now() >= ends_at_;
  return ended_;
}

void Tail::listen(const std::stop_token& stop, ClientSubscription events) {
  Clock::time_point second_ends{};
  std::size_t count = 0, bytes = 0;
  for (std::uint64_t dropped = 0; !should_end(stop);) {
    auto event = events.next(kTailLooksEvery);
    if (!event) return append(tail_gap("restarted"));
    if (const auto before = std::exchange(dropped, events.dropped()); dropped > before) {
      append(tail_gap("overflow", dropped - before));
    }
    if (!*event) continue;
    if (const auto now = Clock::now(); now >= second_ends) {
      second_ends = now + std::chrono::seconds(1);
      count = bytes = 0;
    }
    const std::size_t params_bytes = encode((*event)->params).value_or(Bytes()).size();
    bytes += params_bytes + (*event)->payload.size();
    append(tail_entry(std::move(**event), params_bytes));
    if (++count > limits::kConsoleTailRate || bytes > limits::kConsoleTailByteRate) {
      return append(tail_gap("busy"));
    }
  }
}

void Tail::append(Json entry) {
  const transport::MutexLock lock(mutex_);
  if (entries_.size() == limits::kConsoleTailEntries) {
    if (entries_.front().contains("gap")) removed_gap_ = cursor_ - entries_.size() + 1;
    entries_.pop_front();
  }
  entries_.push_back(std::move(entry));
  ++cursor_;
}

}  // namespace headrace::console
