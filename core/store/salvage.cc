#include "core/store/salvage.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>

#include "core/store/env.h"
#include "core/store/file_check.h"
#include "core/store/file_formats/coding.h"
#include "core/store/file_formats/log_records.h"
#include "core/store/file_formats/manifest.h"
#include "core/store/file_formats/table_file.h"
#include "headrace/ids.h"

namespace headrace {
namespace {

std::string in_db(const std::filesystem::path& file) { return "db/" + file.filename().string(); }

std::string bound(const Bytes& key) {
  if (key.empty()) return "any";
  const bool letter = key[0] > ' ' && key[0] <= '~';
  return letter ? key.substr(0, 1) + ":" + to_hex(key.substr(1, 32)) : to_hex(key.substr(0, 32));
}

Result<Bytes> read_whole(const std::filesystem::path& file) {
  if (auto bytes = read_file(file)) return std::move(*bytes);
  return fail(Code::kStore, file.string() +
                                " cannot be read: check its permissions; if the disk is failing, "
                                "first copy the directory with a program that skips bad sectors");
}

bool comes_before(const RowChange& a, const RowChange& b) {
  return std::tie(a.key, b.sequence) < std::tie(b.key, a.sequence);
}

struct SortedChanges {
  std::deque<Bytes> bytes;  // `changes` has views into these.
  std::vector<RowChange> changes;
  std::size_t next = 0;
  const RowChange& front() const { return changes[next]; }
};

class Salvage final {
 public:
  explicit Salvage(const std::filesystem::path& database)
      : database_(database), files_(list_files(database)) {}

  Result<FileFindings> run(const UseRow& use) {
    auto done = choose_files();
    auto logs = std::make_unique<SortedChanges>();
    for (const auto& [number, file] : files_.logs) {
      if (done) done = take_log(file.path, *logs);
    }
    std::ranges::sort(logs->changes, comes_before);
    if (!logs->changes.empty()) open_.push_back(std::move(logs));
    for (const auto& [number, file] : files_.tables) {
      if (done) done = look_at_table(file.path);
    }
    if (done) done = merge(use);
    if (!done) return fail(done.error());
    return std::move(found_);
  }

 private:
  void lose(std::string what) {
    found_.damage.push_back(std::move(what));
    found_.lost = true;
  }

  // Keeps the files that the manifest lists, or all files if the manifest cannot be trusted.
  Result<void> choose_files() {
    const auto name = manifest_name(database_);
    if (std::error_code ignored; !name || !std::filesystem::exists(database_ / *name, ignored)) {
      return without_manifest("db/CURRENT is missing or damaged, or names no MANIFEST");
    }
    auto manifest = read_whole(database_ / *name);
    if (!manifest) return fail(manifest.error());
    manifest->resize(lost_tail(*manifest).value_or(manifest->size()));
    const auto listed = read_manifest(*manifest);
    if (!listed || has_wrong_length(*manifest)) {
      return without_manifest(in_db(*name) + " is damaged");
    }
    files_.logs.erase(files_.logs.begin(), files_.logs.lower_bound(listed->log));
    PreadEnv env;
    auto misfits = misfits_of(files_, *listed, env);
    for (auto& what : misfits) lose(std::move(what));
    if (misfits.empty()) {
      std::erase_if(files_.tables, [&](auto& one) { return !listed->tables.count(one.first); });
    }
    return {};
  }

  Result<void> without_manifest(const std::string& why) {
    found_.damage.push_back(
        why + ": all table and log files are read, but a missing file cannot be detected");
    return {};
  }

  Result<void> take_log(const std::filesystem::path& file, SortedChanges& into) {
    auto bytes = read_whole(file);
    if (!bytes) return fail(bytes.error());
    const auto size = bytes->size();
    bytes->resize(lost_tail(*bytes).value_or(size));
    std::uint64_t missing = 0;
    const auto take = [&](BytesView batch) { missing += take_batch(batch, into); };
    const auto end = read_log(*bytes, take);
    if (end.damage || has_wrong_length(*bytes)) {
      const auto skipped = read_log_behind(*bytes, end.whole, take);
      found_.damage.push_back(in_db(file) + " is damaged after byte " + std::to_string(end.whole) +
                              ": " + std::to_string(skipped) + " bytes of batches are lost");
      found_.lost = found_.lost || skipped > 0;
    } else if (end.whole < size) {
      found_.notes.push_back(
          in_db(file) + " ends in " + std::to_string(size - end.whole) +
          " bytes of an unfinished batch, which is normal after a crash: they are ignored");
    }
    if (missing > 0) lose(in_db(file) + " lacks " + std::to_string(missing) + " row changes");
    return {};
  }

  // A batch is sequence u64, count u32, and the changes. Returns how many are missing before it.
  std::uint64_t take_batch(BytesView batch, SortedChanges& into) {
    coding::Reader in(into.bytes.emplace_back(batch));
    const auto first = coding::little_endian(in.raw(8));
    in.raw(4);
    if (!in.ok()) return 0;
    const auto missing = sequence_ != 0 && first > sequence_ ? first - sequence_ : 0;
    for (sequence_ = first; in.more(); ++sequence_) {
      const bool put = in.number() != 0;
      RowChange change{Bytes(in.text()), sequence_, put, put ? in.text() : BytesView{}};
      if (in.ok()) into.changes.push_back(std::move(change));
    }
    return missing;
  }

  Result<void> look_at_table(const std::filesystem::path& file) {
    const auto bytes = read_whole(file);
    if (!bytes) return fail(bytes.error());
    const auto table = read_table(*bytes);
    if (!table.indexed) found_.damage.push_back(in_db(file) + " has lost its index");
    for (const auto& hole : table.holes) {
      lose(in_db(file) + " is damaged from byte " + std::to_string(hole.offset) +
           (table.indexed ? " to " + std::to_string(hole.offset + hole.bytes) : " on") +
           ": its rows between the keys " + bound(hole.from) + " and " + bound(hole.to) +
           " are lost");
    }
    if (!table.changes.empty()) waiting_.emplace(table.changes.front().key, file);
    return {};
  }

  Result<void> open_next_table() {
    auto bytes = read_whole(waiting_.extract(waiting_.begin()).mapped());
    if (!bytes) return fail(bytes.error());
    auto table = std::make_unique<SortedChanges>();
    table->changes = read_table(table->bytes.emplace_back(std::move(*bytes))).changes;
    if (!table->changes.empty()) open_.push_back(std::move(table));
    return {};
  }

  Result<void> merge(const UseRow& use) {
    std::optional<Bytes> last;
    while (!open_.empty() || !waiting_.empty()) {
      const auto least = std::ranges::min_element(open_, comes_before, &SortedChanges::front);
      if (open_.empty() ||
          (!waiting_.empty() && waiting_.begin()->first <= (*least)->front().key)) {
        if (auto opened = open_next_table(); !opened) return opened;
        continue;
      }
      const auto& change = (*least)->front();
      if (change.put && last != change.key) {
        if (auto used = use(change.key, change.value); !used) return used;
      }
      last = change.key;
      if (++(*least)->next == (*least)->changes.size()) open_.erase(least);
    }
    return {};
  }

  const std::filesystem::path& database_;
  DatabaseFiles files_;
  FileFindings found_;
  std::uint64_t sequence_ = 0;                           // The next sequence number expected.
  std::multimap<Bytes, std::filesystem::path> waiting_;  // Tables, by their first keys.
  std::vector<std::unique_ptr<SortedChanges>> open_;
};

}  // namespace

Result<FileFindings> salvage(const std::filesystem::path& database, const UseRow& use) {
  return Salvage(database).run(use);
}

}  // namespace headrace
