#include "core/call/joined_adds.h"

#include <algorithm>
#include <utility>

namespace headrace::call {

bool AddJoiner::takes(const NewJob& job) const {
  if (jobs_.empty()) return true;
  const NewJob& first = jobs_.front();
  if (full() || bytes_ + bytes_of(job) > kMostBytes) return false;
  // An answer has one level, which the holder of a unique key could lower.
  if (job.level != first.level || !job.extras->unique.empty() || !first.extras->unique.empty())
    return false;
  // The owner looks up either all IDs of a call, or none.
  if (!job.id || !first.id) return job.id.has_value() == first.id.has_value();
  return std::ranges::none_of(jobs_, [&](const NewJob& other) { return other.id == job.id; });
}

void AddJoiner::push(NewJob&& job) {
  if (jobs_.size() == 1) jobs_.reserve(most_);
  bytes_ += bytes_of(job);
  jobs_.push_back(std::move(job));
}

AddJobs AddJoiner::take() {
  AddJobs add{.repeat = jobs_.front().id.has_value(), .joined = jobs_.size() > 1};
  add.jobs = std::exchange(jobs_, {});
  bytes_ = 0;
  return add;
}

AddJobs* joined_add(Any& call) {
  auto* add = std::get_if<AddJobs>(&call);
  return add != nullptr && add->joined ? add : nullptr;
}

AddJobs single_add(AddJobs& joined, std::size_t index) {
  AddJobs add{.repeat = joined.repeat, .hears = joined.hears, .label = joined.label};
  add.label.position += index;
  add.jobs.push_back(std::move(joined.jobs[index]));
  return add;
}

Result<Answer> single_answer(const Result<Answer>& joined, std::size_t index) {
  if (!joined) return fail(joined.error());
  const auto& all = std::get<Added>(*joined);
  const auto refusal = std::ranges::find(all.refused, index, &Added::Refusal::index);
  if (refusal != all.refused.end()) return fail(refusal->why);
  Added one{{all.ids.at(index)}, all.level};
  if (all.existed(index)) one.existing.push_back(0);
  if (all.is_repeat(index)) one.repeats.push_back(0);
  return one;
}

}  // namespace headrace::call
