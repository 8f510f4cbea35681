#include "core/job_store/outcome_rows.h"

#include <algorithm>

#include "core/call/fields.h"
#include "core/job_store/record.h"
#include "core/job_store/rows.h"

namespace headrace::job {
namespace {

constexpr std::size_t kOutcomeOverhead = 48;

keys::Key outcome_key(keys::Space space, const JobId& key, std::uint32_t index) {
  return keys::Key(space).raw(key.raw()).u32(index);
}

// A row is a flag that says whether there is a second row, followed by the PartOutcome.
bool decode_outcome_row(BytesView sealed, PartOutcome& outcome, bool& has_second) {
  auto in = body_of(sealed);
  has_second = in.boolean();
  call::Get::whole(in, outcome);
  return in.ok() && is_terminal(outcome.state);
}

}  // namespace

bool put_outcome_rows(WriteBatch& batch, const JobId& key, const PartOutcome& outcome) {
  const bool has_second =
      outcome.state == JobState::kSucceeded && outcome.body.size() > kResultInStanding;
  if (has_second) {
    record::put(batch, outcome_key(keys::Space::kPartResult, key, outcome.index), kRecordVersion,
                outcome.body);
  }
  PartOutcome small{outcome.index,     outcome.copy,     outcome.id,
                    outcome.state,     outcome.finished, has_second ? Bytes{} : outcome.body,
                    outcome.retried_as};
  Bytes row;
  row.reserve(kOutcomeOverhead + small.body.size());
  wire::Writer(row).boolean(has_second);
  call::Put::whole(row, small);
  record::put(batch, outcome_key(keys::Space::kPartOutcome, key, outcome.index), kRecordVersion,
              row);
  return has_second;
}

void erase_outcome_rows(WriteBatch& batch, const JobId& key, std::uint32_t index, bool has_second) {
  batch.erase(outcome_key(keys::Space::kPartOutcome, key, index));
  if (has_second) batch.erase(outcome_key(keys::Space::kPartResult, key, index));
}

Result<std::uint64_t> each_outcome(const Snapshot& snapshot, const VisitOutcome& visit) {
  std::uint64_t damaged_rows = 0;
  const auto read = [&](BytesView row_key, BytesView sealed) -> Result<void> {
    keys::KeyReader parts(row_key, keys::Space::kPartOutcome);
    const auto key = parts.raw(sizeof(JobId));
    const auto index = parts.u32();
    PartOutcome outcome;
    bool has_second = false;
    if (parts.done() && decode_outcome_row(sealed, outcome, has_second) && outcome.index == index) {
      visit(JobId::from_raw(key), outcome, has_second);
    } else {
      ++damaged_rows;
    }
    return {};
  };
  return each_row(snapshot, keys::space(keys::Space::kPartOutcome), read).map([&] {
    return damaged_rows;
  });
}

Result<std::size_t> OutcomeReader::read(const JobId& key, std::span<const std::uint32_t> indexes,
                                        std::vector<PartOutcome>& outcomes) {
  std::size_t covered = 0;
  for (; covered < indexes.size() && bytes_left_ > 0; ++covered) {
    const auto row_key = outcome_key(keys::Space::kPartOutcome, key, indexes[covered]);
    const auto is_there = [&] { return cursor_->valid() && cursor_->key() == row_key.view(); };
    const bool follows = covered > 0 && indexes[covered] == indexes[covered - 1] + 1;
    if (follows && cursor_->valid()) cursor_->next();
    if (!is_there()) cursor_->seek(row_key);
    if (auto status = cursor_->status(); !status) return fail(status.error());
    if (!is_there()) continue;
    PartOutcome& outcome = outcomes.emplace_back();
    bool has_second = false;
    if (!decode_outcome_row(cursor_->value(), outcome, has_second)) {
      found_damage_ = true;
      outcome = {.index = indexes[covered],
                 .state = JobState::kError,
                 .body = damaged("the stored outcome of this part").value().message};
    } else if (has_second) {
      if (auto whole = read_result(key, outcome); !whole) return fail(whole.error());
    }
    bytes_left_ -= std::min(bytes_left_, kOutcomeOverhead + outcome.body.size());
  }
  return covered;
}

Result<void> OutcomeReader::read_result(const JobId& key, PartOutcome& outcome) {
  const auto sealed = snapshot_.get(outcome_key(keys::Space::kPartResult, key, outcome.index));
  if (!sealed) return fail(sealed.error());
  outcome.body = body_of(*sealed ? **sealed : BytesView{}).rest();
  if (!outcome.body.empty()) return {};
  found_damage_ = true;
  outcome.state = JobState::kError;
  outcome.body = damaged("the stored result of this part").value().message;
  return {};
}

}  // namespace headrace::job
