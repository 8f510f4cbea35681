// The interface through which a calendar uses a time zone. `core` reads no files, so the caller
// supplies the zones from the system's database (nodes/zones/zones.h). Any thread may call.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string_view>

#include "headrace/error.h"

namespace headrace::calendar {

class Zone {
 public:
  // From `begin` until before `end`, local time is UTC plus `offset`.
  struct Period {
    std::chrono::sys_seconds begin, end;
    std::chrono::seconds offset;
  };

  virtual ~Zone() = default;
  virtual std::string_view name() const = 0;  // as IANA spells it
  virtual Period period_at(std::chrono::sys_seconds time) const = 0;
};

using ZonePtr = std::shared_ptr<const Zone>;
using FindZone = std::function<Result<ZonePtr>(std::string_view name)>;  // kInvalid

ZonePtr utc();

}  // namespace headrace::calendar
