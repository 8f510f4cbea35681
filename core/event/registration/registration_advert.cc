#include "core/event/registration/registration_advert.h"

#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace {
namespace {

constexpr std::size_t kFields = 2;
constexpr std::size_t kInterestFields = 7;  // at most
constexpr std::uint64_t kSink = 1;
constexpr std::uint64_t kInverted = 2;
constexpr std::uint64_t kPaused = 4;
constexpr unsigned kFlagBits = 3;  // The ID follows.

Interest read_interest(wire::Reader& in) {
  const auto fields = in.array(kInterestFields);
  if (fields < 2) in.fail();
  Interest interest;
  interest.topic = in.text(limits::kTopicBytes);
  const auto flags = in.u64();
  interest.id = flags >> kFlagBits;
  interest.is_paused = (flags & kPaused) != 0;
  interest.sink = (flags & kSink) != 0;
  interest.phase = (flags & kInverted) == 0;
  if (fields > 2) interest.where = in.text(limits::kSelectorBytes);
  if (fields > 3) interest.group = in.text(limits::kTopicBytes);
  if (fields > 4) interest.latest = in.u64();
  if (fields > 5) interest.aside = in.boolean();
  if (fields > 6) interest.copy = in.u64();
  return interest;
}

}  // namespace

// [version, [[topic, flags, where, group, latest, aside, copy], ...]]; what is empty at an interest's end is left out.
void encode(wire::Writer& out, const RegistrationAdvert& advert) {
  out.array(kFields).u64(advert.version).array(advert.interests.size());
  for (const auto& interest : advert.interests) {
    const auto fields = interest.copy != 0        ? 7U
                        : interest.aside          ? 6U
                        : interest.latest != 0     ? 5U
                        : !interest.group.empty() ? 4U
                        : !interest.where.empty() ? 3U
                                                  : 2U;
    out.array(fields).text(interest.topic);
    out.u64((interest.sink ? kSink : 0) | (interest.phase ? 0 : kInverted) |
            (interest.is_paused ? kPaused : 0) | interest.id << kFlagBits);
    if (fields > 2) out.text(interest.where);
    if (fields > 3) out.text(interest.group);
    if (fields > 4) out.u64(interest.latest);
    if (fields > 5) out.boolean(interest.aside);
    if (fields > 6) out.u64(interest.copy);
  }
}

void decode(wire::Reader& in, RegistrationAdvert& advert) {
  if (in.array(kFields) != kFields) in.fail();
  advert.version = in.u64();
  const auto count = in.array(limits::kRegistrations);
  for (std::size_t i = 0; i < count && in.ok(); ++i) {
    auto interest = read_interest(in);
    if (!advert.interests.empty() && advert.interests.back() >= interest) in.fail();
    if (in.ok()) advert.interests.push_back(std::move(interest));
  }
}

}  // namespace headrace
