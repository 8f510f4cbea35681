#include "core/store/log_records.h"

#include <algorithm>

#include "core/store/coding.h"

namespace headrace {

namespace {

constexpr std::size_t kBlock = 32'768;
constexpr std::size_t kHead = 7;  // checksum u32, length u16, both little-endian; type u8
constexpr std::size_t kSector = 512;

enum Type : std::uint8_t { kZero = 0, kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

}  // namespace

LogEnd read_log(BytesView file, const std::function<void(BytesView record)>& take) {
  LogEnd end;
  Bytes joined;
  bool open = false;  // a record of several fragments has begun
  for (std::size_t at = 0; at + kHead <= file.size();) {
    const auto next_block = at - at % kBlock + kBlock;
    if (next_block - at < kHead) {
      at = next_block;
      continue;
    }
    const auto head = file.substr(at, kHead);
    const auto length = coding::little_endian(head.substr(4, 2));
    const auto type = static_cast<std::uint8_t>(head[6]);
    const LogEnd::Damage here{at, at + kHead + length};
    if (here.end > std::min(next_block, file.size())) {
      if (next_block <= file.size()) end.damage = here;
      return end;
    }
    if (type == kZero && length == 0 && !open) {  // space that was laid out and never written
      at = next_block;
      continue;
    }
    const bool starts = type == kFull || type == kFirst;
    if (!coding::Checksum(file.substr(at + 6, 1 + length)).heads(head) ||
        type < kFull || type > kLast || starts == open) {
      end.damage = here;
      return end;
    }
    const auto fragment = file.substr(at + kHead, length);
    at = here.end;
    open = type == kFirst || type == kMiddle;
    if (type != kFull) joined.append(fragment);
    if (open) continue;
    take(type == kFull ? fragment : BytesView{joined});
    joined.clear();
    end.whole = at;
  }
  return end;
}

std::optional<std::uint64_t> lost_tail(BytesView file) {
  const auto end = read_log(file, [](BytesView) {});
  if (!end.damage) return {};
  const auto written = file.find_last_not_of('\0') + 1;  // nothing but zeros: 0
  const auto sector = (written + kSector - 1) / kSector * kSector;
  if (sector >= std::min<std::uint64_t>(end.damage->end, file.size())) return {};
  return end.whole;
}

}  // namespace headrace
