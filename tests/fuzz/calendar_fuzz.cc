// Any text as a `when`, in a zone whose clocks jump to and fro: it is refused in printable words, or
// next() and previous() agree about its times. The text stands behind ten bytes: time, and zone.
#include <cstring>

#include "core/base/check.h"
#include "core/base/words.h"
#include "core/calendar/calendar.h"

namespace headrace::calendar {
namespace {

using std::chrono::seconds;
using std::chrono::sys_seconds;

class Seesaw final : public Zone {
 public:
  Seesaw(seconds length, seconds shift) : length_(length), shift_(shift) {}
  std::string_view name() const override { return "Seesaw"; }
  Period period_at(sys_seconds time) const override {
    const auto count = time.time_since_epoch();
    const auto number = count / length_ - (count % length_ < seconds{0} ? 1 : 0);
    const sys_seconds begin{number * length_};
    return {begin, begin + length_, number % 2 == 0 ? seconds{0} : shift_};
  }

 private:
  seconds length_, shift_;
};

void try_time(const Calendar& calendar, WallTime time) {
  const auto next = calendar.next(time), previous = calendar.previous(time);
  if (next) {
    HEADRACE_CHECK(*next > time);
    HEADRACE_CHECK(calendar.previous(*next) == next);
    HEADRACE_CHECK(calendar.previous(*next - Micros{1}) == previous);
  }
  if (previous) {
    HEADRACE_CHECK(*previous <= time);
    HEADRACE_CHECK(calendar.next(*previous) == next);
  }
}

void try_when(std::string_view bytes) {
  std::int64_t micros = 0;
  std::memcpy(&micros, bytes.data(), sizeof micros);
  const seconds length{(static_cast<std::uint8_t>(bytes[8]) + 1) * 61'001};
  const seconds shift{(static_cast<std::uint8_t>(bytes[9]) - 128) * 675};
  const auto calendar =
      Calendar::parse({std::string(bytes.substr(10))}, std::make_shared<Seesaw>(length, shift),
                      WallTime{Micros{micros}});
  if (!calendar) {
    const auto& message = calendar.error().message;
    HEADRACE_CHECK(calendar.error().code == Code::kInvalid);
    HEADRACE_CHECK(fit_text(message, message.size()) == message);
    return;
  }
  const auto& warning = calendar->warning();
  HEADRACE_CHECK(fit_text(warning, warning.size()) == warning);
  HEADRACE_CHECK(warning.empty() || bytes.find('?', 10) != std::string_view::npos);
  for (const auto part : {1, 64, 1 << 20}) try_time(*calendar, WallTime{Micros{micros / part}});
}

}  // namespace
}  // namespace headrace::calendar

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size >= 10) headrace::calendar::try_when({reinterpret_cast<const char*>(data), size});
  return 0;
}
