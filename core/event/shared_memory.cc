#include "core/event/shared_memory.h"

namespace headrace {

PayloadCopy copy_to_heap(BytesView payload) {
  struct OnHeap {
    Bytes bytes;
    HeldPayload payload;
  };
  const auto copy = std::make_shared<OnHeap>();
  copy->bytes = payload;
  copy->payload.bytes = copy->bytes;
  return {copy, &copy->payload};
}

}  // namespace headrace
