#include "core/job_store/numbering.h"

#include <algorithm>

#include "core/job_store/record.h"
#include "core/job_store/rows.h"
#include "core/store/meta.h"

namespace headrace::job {
namespace {

constexpr std::uint64_t kViews = 1 << 30;  // Lists of numbers use the other two bits.
// From this view on, a move skips only one view, which allows eight million further moves.
constexpr std::uint64_t kSkipsEnd = kViews / 2 - (1 << 24);

// The highest view, according to the table of views and to the counter of format 1.
Result<std::uint64_t> last_view(const Snapshot& snapshot) {
  const auto counter = read_body(snapshot, keys::format1::job_numbers());
  if (!counter) return fail(counter.error());
  const std::uint64_t before = *counter ? wire::Reader(**counter).u64() >> Numbering::kBits : 0;
  const auto cursor = snapshot.cursor();
  cursor->seek_before(keys::view(UINT64_MAX));
  if (auto status = cursor->status(); !status) return fail(status.error());
  return std::max(before, cursor->valid() ? keys::parse_view(cursor->key()).value_or(0) : 0);
}

// Skips 1/1024 to 1/512 of the views left below kSkipsEnd, as `share` goes from 0 to 1. At first
// that is half a million or more, which is more often than the original will be opened.
Result<void> skip_views(Store& store, double share) {
  const auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  const auto last = last_view(**snapshot);
  if (!last) return fail(last.error());
  const auto least = (kSkipsEnd - std::min(*last, kSkipsEnd)) / 1024;
  const auto view =
      *last + 1 + least + static_cast<std::uint64_t>(static_cast<double>(least) * share);
  WriteBatch batch;
  put_number(batch, keys::view(view), 0);
  return store.write(batch, true);
}

}  // namespace

Result<void> Numbering::open(Turn& turn, const Snapshot& snapshot, const NodeId& node) {
  const auto id = read_body(snapshot, keys::meta("store"));
  if (!id) return fail(id.error());
  if (*id && (*id)->size() != sizeof store_) return damaged("the id of the store");
  store_ = StoreId::from_raw(*id ? **id : node.raw());
  if (!*id)
    record::put(turn.batch(Level::kDisk), keys::meta("store"), kRecordVersion, store_.raw());
  const auto last = last_view(snapshot);
  if (!last) return fail(last.error());
  if (*last >= kViews / 2) {
    return fail(Code::kStore,
                "the store has run out of job numbers: it was copied or moved too often");
  }
  view_ = *last + 1;
  next_.fill(view_ << kBits);
  claim(turn, view_);
  return {};
}

void Numbering::claim(Turn& turn, std::uint64_t view) {
  claimed_ = view;
  put_number(turn.batch(Level::kDisk), keys::view(view), turn.commit());
}

std::uint64_t Numbering::take(Turn& turn, Of what) {
  // When a view's numbers run out, the next view is used. That view is stored hours earlier.
  const auto ahead = (next_[what] + (1ULL << (kBits - 1))) >> kBits;
  if (ahead > claimed_) claim(turn, ahead);
  return next_[what]++;
}

Result<void> renumber_copy(Store& copy) { return skip_views(copy, 1); }

Result<void> renumber_if_moved(Store& store, BytesView place, bool moved, Random& random) {
  const auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  return meta::has_moved(**snapshot, place, moved) ? skip_views(store, random.unit())
                                                   : Result<void>{};
}

}  // namespace headrace::job
