// Any bytes as the rows of jobs, in both formats, and as the row of remembered peers. Each row has a
// correct checksum, and is read or refused.
#include "core/base/check.h"
#include "core/context/remembered_peers.h"
#include "core/job_store/fold.h"
#include "core/job_store/info.h"
#include "core/job_store/outcome_rows.h"
#include "core/job_store/rows.h"
#include "core/job_store/upgrade.h"
#include "core/store/memory_store.h"
#include "core/store/meta.h"

namespace headrace::job {
namespace {

std::vector<Bytes> read_first_segment(Store& store) {
  const auto snapshot = store.snapshot().value();
  JobReader reader(*snapshot);
  static const ViewContext from{{}, {}, {}, std::make_shared<QueueTable>()};
  std::vector<Bytes> standings;
  reader.segment(0).each([&](const Standing& standing, BytesView tail) {
    if (standing.extended->removed) return;
    encode_standing(standings.emplace_back(), standing, tail);
    if (const auto job = reader.job(standing.number); job && *job) to_info(**job, from);
  });
  return standings;
}

// The first byte says how many of the others are standings; the rest is each other kind of row.
void try_rows(BytesView bytes) {
  const auto split = std::min<std::size_t>(static_cast<std::uint8_t>(bytes[0]), bytes.size() - 1);
  const auto rest = bytes.substr(1 + split);
  MemoryStore store;
  WriteBatch batch;
  if (split > 0) {
    record::put(batch, keys::standings({0, 1}), 1, bytes.substr(1, split));
    for (const auto& key : {keys::contents(0), keys::errors(1), keys::notes(1)})
      record::put(batch, key, 1, rest);
  } else {
    put_number(batch, keys::format1::job_numbers(), 2);
    for (const auto space : {keys::format1::kJob, keys::format1::kActive})
      record::put(batch, keys::Key(space).u64(1), 1, rest);
  }
  HEADRACE_CHECK(store.write(batch, true));
  HEADRACE_CHECK(upgrade(store, {}, {}, [](LogCode, const auto&) {}));
  const auto before = read_first_segment(store);
  const auto snapshot = store.snapshot().value();
  JobReader reader(*snapshot);
  const RetentionCutoff::Ending last{StoreTime::max(), UINT64_MAX};
  static_cast<void>(fold(reader, 0, {{{"", {last, last, last}}}, StoreTime::max()}));
  if (const auto folded = fold(reader, 0, {})) {
    HEADRACE_CHECK(store.write(folded->batch, true));
    HEADRACE_CHECK(read_first_segment(store) == before);
  }
}

// The bytes are the row of an outcome, and its large result. A row that is sound when the
// store opens must also be sound when a parent reads it.
void try_outcome_rows(BytesView bytes) {
  const JobId key = JobId::from_halves(1, 2);
  constexpr std::uint32_t kIndex = 2;
  MemoryStore store;
  WriteBatch batch;
  for (const auto space : {keys::Space::kPartOutcome, keys::Space::kPartResult})
    record::put(batch, keys::Key(space).raw(key.raw()).u32(kIndex), 1, bytes);
  HEADRACE_CHECK(store.write(batch, true));
  const auto snapshot = store.snapshot().value();
  const auto damaged_rows = each_outcome(*snapshot, [](const JobId&, const PartOutcome&, bool) {});
  OutcomeReader reader(*snapshot, limits::kPartPageBytes);
  std::vector<PartOutcome> outcomes;
  HEADRACE_CHECK(reader.read(key, {&kIndex, 1}, outcomes) == 1U && outcomes.size() == 1);
  HEADRACE_CHECK(is_terminal(outcomes.front().state));
  HEADRACE_CHECK(damaged_rows == 1U ||
                 (!reader.found_damage() && outcomes.front().index == kIndex));
}

void try_peers_row(BytesView bytes) {
  MemoryStore store;
  const auto write_and_read = [&](const WriteBatch& batch) {
    HEADRACE_CHECK(store.write(batch, true));
    return RememberedPeers::read(*store.snapshot().value());
  };
  WriteBatch fuzzed, rewritten;
  meta::set_peers(fuzzed, bytes);
  const auto peers = write_and_read(fuzzed);
  peers.write(rewritten);
  HEADRACE_CHECK(write_and_read(rewritten).endpoints() == peers.endpoints());
}

}  // namespace
}  // namespace headrace::job

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const headrace::BytesView bytes(reinterpret_cast<const char*>(data), size);
  headrace::job::try_rows(bytes);
  headrace::job::try_outcome_rows(bytes);
  headrace::job::try_peers_row(bytes);
  return 0;
}
