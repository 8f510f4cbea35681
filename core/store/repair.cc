#include "core/store/repair.h"

#include "core/store/backup.h"
#include "core/store/files.h"
#include "core/store/foreign_file.h"
#include "core/store/leveldb_store.h"
#include "core/store/meta.h"
#include "core/store/quarantine.h"
#include "core/store/record.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

Result<DirectoryHold> hold_to_read(const std::filesystem::path& data) {
  std::error_code ignored;
  const auto files = list_files(data / "db");
  if (files.logs.empty() && files.tables.empty() &&
      !std::filesystem::exists(data / "db" / "CURRENT", ignored)) {
    if (const auto foreign = foreign_file(data)) return fail(*foreign);
    return fail(Code::kInvalid, "there is no store in " + data.string());
  }
  return DirectoryHold::share(data);
}

bool lies_in(const std::filesystem::path& inner, const std::filesystem::path& outer) {
  std::error_code ignored;
  const auto way =
      std::filesystem::relative(std::filesystem::absolute(inner, ignored), outer, ignored);
  return !way.empty() && *way.begin() != "..";
}

// The row that was found may be older than other rows, so the copy always gets the current format.
Result<void> raise_format(Store& copy, WriteBatch& batch) {
  const auto format =
      copy.snapshot().and_then([](const auto& rows) { return meta::format_version(*rows); });
  if (!format) return fail(format.error());
  if (format->value_or(0) > meta::kFormatVersion) {
    return fail(Code::kStore, "the store has format " + std::to_string(**format) +
                                  ", which this program does not know; use a newer Headrace");
  }
  meta::set_format_version(batch, meta::kFormatVersion);
  return copy.write(batch, true);
}

Result<Survey> copy_rows(const std::filesystem::path& data, Store& copy) {
  WriteBatch batch;
  const auto flush = [&] { return copy.write(std::exchange(batch, {}), false); };
  auto found = survey(data, [&](BytesView key, BytesView value) {
    if (const auto opened = record::open(value)) {
      batch.put(key, value);
    } else {
      quarantine(batch, key, value, opened.error().message);
    }
    return batch.bytes() < limits::kCommitBytes ? Result<void>{} : flush();
  });
  if (!found) return found;
  if (auto written = flush(); !written) return fail(written.error());
  if (auto raised = raise_format(copy, batch); !raised) return fail(raised.error());
  return found;
}

}  // namespace

Survey::Count Survey::total() const {
  Count all;
  for (const auto& [letter, count] : spaces) {
    all = {all.rows + count.rows, all.bytes + count.bytes, all.unreadable + count.unreadable};
  }
  return all;
}

Result<Survey> survey(const std::filesystem::path& data, const UseRow& use) {
  const auto hold = hold_to_read(data);
  if (!hold) return fail(hold.error());
  Survey found;
  auto files = salvage(data / "db", [&](BytesView key, BytesView value) {
    auto& count = found.spaces[key.empty() ? '\0' : key.front()];
    ++count.rows;
    count.bytes += key.size() + value.size();
    if (!record::open(value)) ++count.unreadable;
    return use ? use(key, value) : Result<void>{};
  });
  if (!files) return fail(files.error());
  found.files = std::move(*files);
  return found;
}

Result<Repaired> repair(const std::filesystem::path& data, const std::filesystem::path& target,
                        bool with_identity, const SettleCopy& settle, const AddToCopy& add) {
  const auto hold = hold_to_read(data);
  if (!hold) return fail(hold.error());
  if (lies_in(target, data)) {
    return fail(Code::kInvalid, "cannot write the repaired store inside " + data.string() +
                                    ": name a new directory outside it");
  }
  Repaired done;
  const auto made = make_copy(data, target, with_identity, [&](const auto& path) -> Result<void> {
    LevelDbOptions options;
    options.reserve = options.ballast = 0;
    auto copy = LevelDbStore::open(path, std::move(options));
    if (!copy) return fail(copy.error());
    const auto before = copy_rows(data, **copy);
    if (!before) return fail(before.error());
    if (auto settled = settle(**copy, before->sound()); !settled) return settled;
    copy->reset();
    const auto after = survey(path);
    if (!after) return fail(after.error());
    if (!after->sound()) return fail(Code::kStore, "the copy is damaged, too: try another disk");
    done = {*before, *after};
    return add ? add(path) : Result<void>();
  });
  if (!made) return fail(made.error());
  return done;
}

}  // namespace headrace
