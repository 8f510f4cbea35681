// A job to be added, as it travels: from a program to its node, from there to the owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/job.h"
#include "headrace/limits.h"
#include "headrace/time.h"

namespace headrace {

struct NewJob {
  std::optional<JobId> id{};  // made by the caller's side
  std::string topic{};
  std::uint8_t priority = 4;
  std::optional<WallTime> not_before{};
  std::uint32_t max_attempts = 10;
  Level level = Level::kDisk;
  Bytes params{};  // encoded
  Bytes payload{};

  template <typename Fields>
  void fields(Fields& f) {
    if (!id) id.emplace();
    f.id(*id).text(topic, limits::kTopicBytes).number(priority, 9).time(not_before);
    f.number(max_attempts, limits::kAttempts).number(level, 2);
    f.bin(params, limits::kParamsBytes).payload(payload);
  }
};

// kInvalid, naming the value and the rule.
Result<void> check_new(const NewJob& job);
// What a program gives, checked and with its parameters encoded.
Result<NewJob> to_new_job(JobSpec spec);
// What the answer to their add can promise.
Level weakest_level(const std::vector<NewJob>& jobs);
// kInvalid: a topic that is none, or more jobs than one answer takes.
Result<void> check_filter(const JobFilter& filter);

}  // namespace headrace
