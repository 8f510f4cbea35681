#include "nodes/storage/stopped_store.h"

#include <algorithm>
#include <set>

#include "core/context/remembered_peers.h"
#include "core/job_store/segment.h"
#include "core/outbox/line_rows.h"
#include "core/store/keys.h"
#include "core/store/memory_store.h"
#include "core/store/meta.h"
#include "core/store/repair.h"

namespace headrace::runtime {
namespace {

bool has_database(const std::filesystem::path& data) {
  std::error_code unknown;
  return std::filesystem::exists(data / "db", unknown);
}

Result<void> copy_row(MemoryStore& to, BytesView key, BytesView value) {
  WriteBatch batch;
  batch.put(key, value);
  return to.write(batch, true);
}

// The heads say what a line holds, so its events stay on the disk.
bool is_head_of_line(BytesView key) {
  constexpr std::size_t kPartAndNumber = 1 + sizeof(outbox::Number);
  return keys::in_space(key, keys::Space::kLine) && key.size() > kPartAndNumber &&
         key[key.size() - kPartAndNumber] == static_cast<char>(outbox::LineName::Part::kHead);
}

bool has_unfinished_jobs(const Snapshot& rows, const std::set<std::uint64_t>& segments) {
  job::JobReader reader(rows);
  return std::ranges::any_of(segments, [&](std::uint64_t segment) {
    bool found = false;
    reader.segment(segment).each(
        [&](const job::Standing& job, BytesView) { found |= !is_terminal(job.state); });
    return found;
  });
}

Result<bool> has_unhandled_events(const Snapshot& rows) {
  WriteBatch unused_repairs;
  return outbox::find_lines(rows, unused_repairs).map([](const auto& lines) {
    return std::ranges::any_of(lines, [](const outbox::FoundLine& line) {
      return line.head.tail > line.head.done || line.head.counts.dead > 0;
    });
  });
}

Result<bool> database_holds_work(const std::filesystem::path& data) {
  if (!has_database(data)) return false;
  MemoryStore store;
  std::set<std::uint64_t> segments;
  const auto found = survey(data, [&](BytesView key, BytesView value) {
    const auto standings = keys::parse_standings(key);
    if (standings) segments.insert(standings->segment);
    return standings || is_head_of_line(key) ? copy_row(store, key, value) : Result<void>();
  });
  if (!found && found.error().code == Code::kInvalid) return false;  // No files are left.
  if (!found) return fail(found.error());
  const auto rows = store.snapshot();
  if (!rows) return fail(rows.error());
  if (!found->sound() || has_unfinished_jobs(**rows, segments)) return true;
  return has_unhandled_events(**rows);
}

}  // namespace

// Format 1 has no count of commits.
bool is_new_store(const Snapshot& rows) {
  return meta::commits(rows).value_or(1) == 0 &&
         !rows.get(keys::format1::job_numbers()).value_or(Bytes{});
}

bool is_new_store(const std::filesystem::path& data) {
  if (!has_database(data)) return true;
  MemoryStore store;
  const auto found = survey(data, [&](BytesView key, BytesView value) {
    return keys::in_space(key, keys::Space::kMeta) ? copy_row(store, key, value) : Result<void>();
  });
  if (!found) return found.error().code == Code::kInvalid;
  const auto rows = store.snapshot();
  return rows && is_new_store(**rows);
}

Result<bool> holds_unfinished_work(const std::filesystem::path& data) {
  const auto own = database_holds_work(data);
  return own && !*own ? database_holds_work(data / "replica") : own;
}

StoreHistory read_store_history(const std::filesystem::path& data) {
  if (!has_database(data)) return {};
  MemoryStore store;
  const auto found = salvage(data / "db", [&](BytesView key, BytesView value) {
    return keys::in_space(key, keys::Space::kMeta) ? copy_row(store, key, value) : Result<void>();
  });
  const auto rows = store.snapshot();
  if (!found || !rows) return {};
  StoreHistory history{.has_retired = !meta::retired(**rows).value_or(Bytes{}).empty()};
  const auto peers = RememberedPeers::read(**rows);
  for (const auto& [id, endpoint] : peers.stores()) history.met_stores.insert(id);
  return history;
}

}  // namespace headrace::runtime
