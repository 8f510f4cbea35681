#include "core/job/owner/tables/outcome_set.h"

#include <utility>

namespace headrace::job {

std::optional<OutcomeSet::Rank> OutcomeSet::rank_of(std::uint32_t index) const {
  if (index >= kinds_.size() || kinds_[index] == Kind::kNone) return {};
  return kinds_[index] == Kind::kOther ? others_.at(index) : PartOutcome{}.rank();
}

void OutcomeSet::set(std::uint32_t index, const Rank& rank, bool has_second_row) {
  if (rank_of(index)) erase(index);
  if (index >= kinds_.size()) kinds_.resize(std::size_t{index} + 1);
  if (rank.succeeded) {
    kinds_[index] = has_second_row ? Kind::kLargeSuccess : Kind::kSuccess;
    ++succeeded_;
    return;
  }
  kinds_[index] = Kind::kOther;
  others_[index] = rank;
  if (!rank.is_final) ++retried_;
}

bool OutcomeSet::erase(std::uint32_t index) {
  const Kind kind = std::exchange(kinds_.at(index), Kind::kNone);
  if (kind != Kind::kOther) {
    --succeeded_;
  } else if (!others_.extract(index).mapped().is_final) {
    --retried_;
  }
  if (empty()) kinds_.clear();
  while (!kinds_.empty() && kinds_.back() == Kind::kNone) kinds_.pop_back();
  return kind == Kind::kLargeSuccess;
}

std::vector<std::uint32_t> OutcomeSet::list(std::uint32_t from, std::size_t most) const {
  std::vector<std::uint32_t> indexes;
  for (auto index = from; index < kinds_.size() && indexes.size() < most; ++index) {
    if (kinds_[index] != Kind::kNone) indexes.push_back(index);
  }
  return indexes;
}

std::vector<std::uint32_t> OutcomeSet::list_unsuccessful(std::uint32_t from, std::size_t most,
                                                         bool with_retried) const {
  std::vector<std::uint32_t> indexes;
  for (auto at = others_.lower_bound(from); at != others_.end() && indexes.size() < most; ++at) {
    if (at->second.is_final || with_retried) indexes.push_back(at->first);
  }
  return indexes;
}

}  // namespace headrace::job
