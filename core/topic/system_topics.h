// Helpers for the topics under `$sys`, where only Headrace publishes.
#pragma once

#include <string_view>

namespace headrace {

// The durable event with which an owner reports a job that has failed permanently. No other topic
// in `$sys` is durable, and only durable registrations receive this one.
inline constexpr std::string_view kJobAlarmTopic = "$sys.alarm.job";

// Whether a registration at a valid pattern may get events of `$sys.job`.
bool hears_of_jobs(std::string_view pattern);

}  // namespace headrace
