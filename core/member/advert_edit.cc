#include "core/member/advert_edit.h"

#include <algorithm>

#include "core/wire/codec.h"
#include "headrace/endian.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

constexpr std::size_t kSteps = 256;
constexpr std::size_t kWindow = 4 << 10;  // where both go on alike is looked for that far ahead
constexpr std::size_t kAlike = 32;        // bytes that make it a place and no chance

std::size_t common_prefix(BytesView a, BytesView b) {
  const auto size = std::min(a.size(), b.size());
  const auto* end = a.data() + size;
  return static_cast<std::size_t>(std::mismatch(a.data(), end, b.data()).first - a.data());
}

std::size_t common_suffix(BytesView a, BytesView b) {
  std::size_t same = 0;
  const auto size = std::min(a.size(), b.size());
  while (same < size && a[a.size() - 1 - same] == b[b.size() - 1 - same]) ++same;
  return same;
}

struct Gap {
  std::size_t drop = 0;
  std::size_t put = 0;
};

// Two texts that differ from their first byte on: how much of each stands before they go on alike.
// Places at doubling distances are enough, for what is alike behind one of them is so from its
// beginning.
Gap gap_between(BytesView before, BytesView after) {
  const auto near = after.substr(0, 2 * kWindow);
  for (std::size_t at = 0; at <= kWindow && at + kAlike <= before.size();
       at = at == 0 ? 8 : 2 * at) {
    const auto found = near.find(before.substr(at, kAlike));
    if (found == BytesView::npos) continue;
    Gap gap{at, found};
    while (gap.drop > 0 && gap.put > 0 && before[gap.drop - 1] == after[gap.put - 1]) {
      --gap.drop;
      --gap.put;
    }
    return gap;
  }
  return {before.size(), after.size()};
}

}  // namespace

std::optional<Bytes> edit_between(BytesView before, BytesView after, std::size_t most) {
  const auto tail = common_suffix(before, after);
  before.remove_suffix(tail);
  after.remove_suffix(tail);
  Bytes steps;
  wire::Writer out(steps);
  std::size_t count = 0;
  for (;;) {
    const auto same = common_prefix(before, after);
    before.remove_prefix(same);
    after.remove_prefix(same);
    if (before.empty() && after.empty()) break;
    const auto gap = gap_between(before, after);
    if (++count > kSteps || steps.size() + gap.put > most) return {};
    out.u64(same).u64(gap.drop).bin(after.substr(0, gap.put));
    before.remove_prefix(gap.drop);
    after.remove_prefix(gap.put);
  }
  Bytes edit;
  wire::Writer(edit).array(3 * count).raw(steps);
  return edit;
}

std::optional<Bytes> apply_edit(BytesView before, BytesView steps) {
  wire::Reader in(steps);
  const auto count = in.array(3 * kSteps);
  if (count % 3 != 0) in.fail();
  Bytes after;
  after.reserve(before.size() + steps.size());
  for (std::size_t i = 0; i < count && in.ok(); i += 3) {
    const auto keep = in.u64(before.size());
    after += before.substr(0, keep);
    before.remove_prefix(keep);
    before.remove_prefix(in.u64(before.size()));
    after += in.bin(steps.size());
  }
  if (!in.ok()) return {};
  after += before;
  if (after.size() > limits::kAdvertBytes) return {};
  return after;
}

std::uint64_t advert_hash(BytesView bytes) {
  std::uint64_t hash = bytes.size() * 0x9E3779B97F4A7C15ULL;
  const auto mix = [&](std::uint64_t word) {
    hash = (hash ^ word) * 0xBF58476D1CE4E5B9ULL;
    hash ^= hash >> 29;
  };
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    mix(load_big_endian<std::uint64_t>(bytes.data()));
  }
  for (const char c : bytes) mix(static_cast<unsigned char>(c));
  return hash;
}

}  // namespace headrace
