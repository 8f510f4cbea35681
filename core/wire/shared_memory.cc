#include "core/wire/shared_memory.h"

#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"

namespace headrace::wire {

void encode(Writer& out, const PoolOffer& offer) {
  out.array(3).u64(offer.process).u64(offer.descriptor).u64(offer.token);
}

void decode(Reader& in, PoolOffer& offer) {
  if (in.array(3) != 3) return in.fail();
  offer = {in.u32(), in.u32(), in.u64()};
}

void encode(Writer& out, const std::vector<PoolReference>& references) {
  out.array(references.size());
  for (const auto& [blob, block] : references) {
    out.array(4).u64(blob).u64(block.offset).u64(block.size).u64(block.stamp);
  }
}

void decode(Reader& in, std::vector<PoolReference>& references) {
  references.clear();
  std::uint64_t room = limits::kSharedFrameBytes;
  for (auto left = in.array(limits::kSharedFrameReferences); left > 0 && in.ok(); --left) {
    if (in.array(4) != 4) return in.fail();
    const PoolReference reference{in.u64(), {in.u64(), in.u64(room), in.u64()}};
    if (reference.blob == 0 || reference.block.stamp == 0) in.fail();
    if (reference.block.size > limits::kEventPayloadBytes) in.fail();
    room -= reference.block.size;
    references.push_back(reference);
  }
}

}  // namespace headrace::wire
