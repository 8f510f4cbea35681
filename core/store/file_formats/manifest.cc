#include "core/store/file_formats/manifest.h"

#include <utility>

#include "core/store/file_formats/coding.h"
#include "core/store/file_formats/log_records.h"
#include "core/store/files.h"

namespace headrace {

namespace {

enum Tag : std::uint64_t {
  kComparator = 1,
  kLog = 2,
  kNextFile = 3,
  kSequence = 4,
  kCompactPointer = 5,
  kDeletedTable = 6,
  kNewTable = 7,
  kPreviousLog = 9,
};

// The result of the edits. A table may move between levels, so its key is its level and number.
class Edits final {
 public:
  void apply(BytesView record) {
    coding::Reader in(record);
    while (in.more()) take(in.number(), in);
    good_ = good_ && in.ok();
  }

  std::optional<Manifest> result() const {
    constexpr std::uint64_t kNeeded = 1U << kLog | 1U << kNextFile | 1U << kSequence;
    if (!good_ || (seen_ & kNeeded) != kNeeded) return {};
    Manifest all{{}, log_, sequence_};
    for (const auto& [at, size] : tables_) all.tables[at.second] = size;
    return all;
  }

 private:
  void take(std::uint64_t tag, coding::Reader& in) {
    if (tag <= kPreviousLog) seen_ |= 1U << tag;
    switch (tag) {
      case kComparator: return in.skip_text();
      case kLog: log_ = in.number(); return;
      case kSequence: sequence_ = in.number(); return;
      case kNextFile:
      case kPreviousLog: in.number(); return;
      case kCompactPointer: in.number(); return in.skip_text();
      case kDeletedTable: {
        const auto level = in.number();
        tables_.erase(std::pair(level, in.number()));
        return;
      }
      case kNewTable: {
        const auto level = in.number();
        const auto number = in.number();
        tables_[{level, number}] = in.number();
        in.skip_text();  // its first and last key
        return in.skip_text();
      }
      default: in.fail();
    }
  }

  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> tables_;
  std::uint64_t log_ = 0;
  std::uint64_t sequence_ = 0;
  std::uint64_t seen_ = 0;  // a bit for each tag
  bool good_ = true;
};

}  // namespace

std::optional<std::string> manifest_name(const std::filesystem::path& database) {
  const auto current = read_file(database / "CURRENT");
  if (!current || !current->starts_with("MANIFEST-") || !current->ends_with('\n')) return {};
  if (current->find_first_not_of("0123456789", 9) != current->size() - 1) return {};
  return current->substr(0, current->size() - 1);
}

std::optional<Manifest> read_manifest(BytesView manifest) {
  Edits edits;
  const auto end = read_log(manifest, [&](BytesView record) { edits.apply(record); });
  if (end.damage) return {};
  return edits.result();
}

}  // namespace headrace
