#include "transport/certificates/admission_queue.h"

#include <algorithm>

#include "headrace/limits/security.h"
#include "transport/certificates/certificate_exchange.h"
#include "transport/sockets.h"
#include "transport/system/file_limit.h"

namespace headrace::transport {

void AdmissionQueue::add(Descriptor socket, const trust::Key& key, const std::string& host) {
  if (waiting_.size() >= std::clamp<std::size_t>(file_limit() / 8, 1, limits::kWaitingDiallers))
    take(std::ranges::max_element(waiting_, {}, &Waiting::of_same_source));
  const auto source = sources_.try_emplace({key, host}).first;
  ++source->second;
  waiting_.push_front({std::move(socket), source});
}

Descriptor AdmissionQueue::take(const std::deque<Waiting>::iterator& dialler) {
  Descriptor socket = std::move(dialler->socket);
  if (--dialler->source->second == 0) sources_.erase(dialler->source);
  waiting_.erase(dialler);
  return socket;
}

void AdmissionQueue::on_handshake(const trust::Key& key) {
  const auto found = std::ranges::find(unfinished_, key, &Handshake::key);
  if (found != unfinished_.end()) unfinished_.erase(found);
}

// The oldest dialler takes turns with the newest one of the smallest source. So every dialler is
// admitted in the end, and a command does not wait behind a whole farm.
void AdmissionQueue::serve(MonoTime now, bool is_behind) {
  std::erase_if(unfinished_, [now](const Handshake& one) { return now >= one.expires; });
  while (!waiting_.empty()) {
    const bool keeps_up = !is_behind && unfinished_.size() < limits::kHandshakes * 3 / 4;
    next_ = admitted_at_ + (keeps_up ? kShortPause : kLongPause);
    if (unfinished_.size() >= kAtOnce && now < next_) return;
    const auto dialler = oldest_is_next_
                             ? std::prev(waiting_.end())
                             : std::ranges::min_element(waiting_, {}, &Waiting::of_same_source);
    const trust::Key key = dialler->source->first.first;
    const Descriptor socket = take(dialler);
    if (Bytes more; !tcp_receive(socket, more, 1)) continue;  // The dialler has given up.
    tcp_send(socket, exchange_item(encode_verdict(Verdict::kAdmitted)));
    unfinished_.push_back({key, now + time_to_reply(tcp_counts(socket.get()).round_trip)});
    oldest_is_next_ = !oldest_is_next_;
    admitted_at_ = now;
  }
}

}  // namespace headrace::transport
