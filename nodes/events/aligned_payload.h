// AlignedPayload: guarantees the alignment of an event's payload while user code sees the event.
//
// Most large payloads are aligned already. For any other large payload, the constructor points the
// event to a copy, so the event must not be used after this object has been destroyed.
#pragma once

#include <cstdint>
#include <memory>

#include "headrace/event.h"
#include "headrace/limits/events.h"

namespace headrace::runtime {

// Jobs, replies and buffered events keep their payloads in Bytes, and rely on the allocator.
static_assert(__STDCPP_DEFAULT_NEW_ALIGNMENT__ >= limits::kPayloadAlignment);

class AlignedPayload final {
 public:
  explicit AlignedPayload(Event& event) {
    if (event.payload.size() < limits::kAlignedPayloadBytes) return;
    const auto address = reinterpret_cast<std::uintptr_t>(event.payload.data());
    if (address % limits::kPayloadAlignment == 0) return;
    auto copy = std::make_shared<const Bytes>(event.payload);
    event.payload = *copy;
    copy_ = std::move(copy);
    if (event.payload_owner != nullptr) event.payload_owner = &copy_;
  }
  AlignedPayload(const AlignedPayload&) = delete;
  AlignedPayload& operator=(const AlignedPayload&) = delete;

 private:
  std::shared_ptr<const void> copy_;
};

}  // namespace headrace::runtime
