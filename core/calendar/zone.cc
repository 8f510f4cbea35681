#include "core/calendar/zone.h"

namespace headrace::calendar {
namespace {

class Utc final : public Zone {
 public:
  std::string_view name() const override { return "UTC"; }
  Period period_at(std::chrono::sys_seconds) const override {
    return {std::chrono::sys_seconds::min(), std::chrono::sys_seconds::max(), {}};
  }
};

}  // namespace

ZonePtr utc() {
  static const ZonePtr zone = std::make_shared<const Utc>();
  return zone;
}

}  // namespace headrace::calendar
