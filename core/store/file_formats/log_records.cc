#include "core/store/file_formats/log_records.h"

#include <algorithm>

#include "core/store/file_formats/coding.h"

namespace headrace {

namespace {

constexpr std::size_t kBlock = kLogBlock;
constexpr std::size_t kHead = 7;  // checksum u32, length u16, both little-endian; type u8
constexpr std::size_t kSector = 512;

enum Type : std::uint8_t { kZero = 0, kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

// The length of the first fragment in `block`. told_length() trusts the header. true_length() finds
// the length from the checksum, and allows one wrong byte in the header's length.
std::size_t told_length(BytesView block) { return coding::little_endian(block.substr(4, 2)); }
std::optional<std::size_t> true_length(BytesView block) {
  coding::Checksum sum;
  for (std::size_t length = 0; kHead + length <= block.size(); ++length) {
    sum.add(block[kHead - 1 + length]);
    const auto wrong = length ^ told_length(block);
    if ((wrong < 256 || wrong % 256 == 0) && sum.heads(block)) return length;
  }
  return {};
}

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
    if (type == kZero && length == 0 && !open) {  // Space that was allocated and never written.
      at = next_block;
      continue;
    }
    const bool starts = type == kFull || type == kFirst;
    if (!coding::Checksum(file.substr(at + 6, 1 + length)).heads(head) || type < kFull ||
        type > kLast || starts == open) {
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
  const auto written = file.find_last_not_of('\0') + 1;  // 0 if the file has only zeros.
  const auto sector = (written + kSector - 1) / kSector * kSector;
  if (sector >= std::min<std::uint64_t>(end.damage->end, file.size())) return {};
  return end.whole;
}

bool has_wrong_length(BytesView file) {
  auto block = file.substr(file.size() - file.size() % kBlock);
  while (block.size() >= kHead && kHead + told_length(block) <= block.size()) {
    block.remove_prefix(kHead + told_length(block));
  }
  return true_length(block).has_value();
}

// Goes from header to header and never searches, since a payload may look like a record.
std::uint64_t read_log_behind(BytesView file, std::uint64_t from,
                              const std::function<void(BytesView record)>& take) {
  std::uint64_t skipped = file.size() - from, begin = 0;
  Bytes joined;
  bool open = false;
  for (auto at = from; at < file.size();) {
    const auto block = file.substr(at, kBlock - at % kBlock);
    if (block.size() < kHead) {
      at += block.size();
      continue;
    }
    const auto length = block[6] == kZero ? std::nullopt : true_length(block);
    const bool starts = block[6] == kFull || block[6] == kFirst;
    open = length && (open || starts);
    if (starts) {
      joined.clear();
      begin = at;
    }
    if (open) joined.append(block.substr(kHead, *length));
    at += std::min(block.size(), kHead + length.value_or(told_length(block)));
    if (!open || (block[6] != kFull && block[6] != kLast)) continue;
    take(joined);
    skipped -= at - begin;
    open = false;
  }
  return skipped;
}

}  // namespace headrace
