#include "core/wire/event_extras.h"

#include <algorithm>
#include <iterator>

#include "core/wire/codec.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"

namespace headrace::wire {
namespace {

constexpr std::uint64_t kGroups = 1;
constexpr std::uint64_t kHeaders = 2;
constexpr std::uint64_t kRequest = 3;
constexpr std::uint64_t kAnswer = 4;
constexpr std::uint64_t kLatest = 5;
constexpr std::uint64_t kPatience = 6;
constexpr std::uint64_t kVerdicts = 7;
constexpr std::uint64_t kOfClient = 8;
constexpr std::size_t kKeysMost = 64;

// Of an answer.
constexpr std::uint64_t kLast = 1;
constexpr std::uint64_t kNone = 2;
constexpr std::uint64_t kFailed = 4;

std::vector<BytesView> read_groups(Reader& in) {
  std::vector<BytesView> groups;
  for (auto left = in.array(limits::kEventGroups); left > 0 && in.ok(); --left) {
    groups.push_back(in.text(limits::kTopicBytes));
  }
  return groups;
}

EventExtras::Answer read_answer(Reader& in) {
  EventExtras::Answer answer;
  auto fields = in.array(kKeysMost);
  if (fields < 2) in.fail();
  answer.request = in.u64();
  const auto flags = in.u64();
  answer.last = (flags & kLast) != 0;
  answer.none = (flags & kNone) != 0;
  answer.failed = (flags & kFailed) != 0;
  for (; fields > 2 && in.ok(); --fields) in.skip();
  return answer;
}

}  // namespace

Bytes encode_extras(const EventExtras& extras) {
  Bytes bytes;
  const auto& answer = extras.answer;
  const bool has[] = {!extras.groups.empty(), !extras.headers.empty(), extras.request != 0,
                      answer.request != 0, extras.latest != 0, extras.patience != 0, !extras.verdicts.empty(),
                      extras.is_of_client};
  const auto keys = static_cast<std::size_t>(std::count(std::begin(has), std::end(has), true));
  if (keys == 0) return bytes;
  Writer out(bytes);
  out.map(keys);
  if (has[0]) {
    out.u64(kGroups).array(extras.groups.size());
    for (const auto group : extras.groups) out.text(group);
  }
  if (has[1]) out.u64(kHeaders).raw(extras.headers);
  if (has[2]) out.u64(kRequest).u64(extras.request);
  if (has[3]) {
    out.u64(kAnswer).array(2).u64(answer.request);
    out.u64((answer.last ? kLast : 0) | (answer.none ? kNone : 0) | (answer.failed ? kFailed : 0));
  }
  if (has[4]) out.u64(kLatest).u64(extras.latest);
  if (has[5]) out.u64(kPatience).u64(extras.patience);
  if (has[6]) out.u64(kVerdicts).bin(extras.verdicts);
  if (has[7]) out.u64(kOfClient).boolean(true);
  return bytes;
}

bool decode_extras(BytesView bytes, EventExtras& extras) {
  if (bytes.empty()) return true;
  Reader in(bytes);
  for (auto keys = in.map(kKeysMost); keys > 0 && in.ok(); --keys) {
    switch (in.u64()) {
      case kGroups: extras.groups = read_groups(in); break;
      case kHeaders: extras.headers = in.raw(); break;
      case kRequest: extras.request = in.u64(); break;
      case kAnswer: extras.answer = read_answer(in); break;
      case kLatest: extras.latest = in.u64(); break;
      case kPatience: extras.patience = in.u64(); break;
      case kVerdicts: extras.verdicts = in.bin(limits::kExtrasBytes); break;
      case kOfClient: extras.is_of_client = in.boolean(); break;
      default: in.skip();
    }
  }
  return in.ok();
}

}  // namespace headrace::wire
