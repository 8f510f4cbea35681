#include "core/wire/tally.h"

#include "core/wire/kinds.h"

namespace headrace::wire {

void encode(Bytes& out, const Tally& tally) {
  Writer writer(out);
  writer.array(Tally::kFields).u64(number(Kind::kTally)).boolean(tally.is_exact);
  writer.array(2 * tally.counts.size());
  for (const auto& [interest, events] : tally.counts) writer.u64(interest).u64(events);
}

bool decode(Reader& in, Tally& tally) {
  tally.is_exact = in.boolean();
  const auto numbers = in.array(2 * Tally::kMostCounts);
  if (numbers % 2 != 0) in.fail();
  for (std::size_t i = 0; i < numbers && in.ok(); i += 2)
    tally.counts.push_back({in.u64(), in.u64()});
  return in.ok();
}

}  // namespace headrace::wire
