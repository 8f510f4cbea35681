#include "nodes/runtime/start_checks.h"

#include <fcntl.h>

#include <algorithm>
#include <climits>
#include <vector>

#include "core/base/reason.h"
#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/call/fields.h"
#include "core/store/backup_mark.h"
#include "nodes/storage/data_directory.h"
#include "nodes/storage/stopped_store.h"
#include "nodes/trust/private_file.h"

namespace headrace::runtime {
namespace {

namespace fs = std::filesystem;

// Where a store has last started.
struct StartRecord {
  std::string cluster{}, name{}, host{};
  std::uint64_t port = 0;
  std::string data{};

  void fields(auto& f) {
    f.bin(cluster, PATH_MAX).bin(name, PATH_MAX).bin(host, PATH_MAX).number(port);
    f.bin(data, PATH_MAX);
  }
  bool operator==(const StartRecord&) const = default;
};

fs::path folder_of_records() { return state_folder() / "headrace-folders"; }

// A missing or damaged file gives a record without a directory.
StartRecord read_start_record(const fs::path& path) {
  auto file = PrivateFile::open(path, O_RDONLY | O_NONBLOCK);
  StartRecord record;
  const Bytes bytes = file ? file->read(std::size_t{4} * PATH_MAX).value_or("") : "";
  return call::from_bytes(bytes, record) ? record : StartRecord{};
}

// Leaves out the temporary files of a replacement, whose names are no IDs.
std::vector<fs::path> start_record_files() {
  std::vector<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator at(folder_of_records(), error), end; !error && at != end;
       at.increment(error)) {
    if (NodeId::parse(at->path().filename().native())) files.push_back(at->path());
  }
  return files;
}

bool has_address_of(const transport::Endpoint& listen, const StartRecord& record) {
  return listen.port == record.port && (listen.host == record.host || listen.is_wildcard() ||
                                        transport::Endpoint{record.host}.is_wildcard());
}

// A start without a name keeps the store's last name, so it can be meant for any store. That is
// likely if the path depends on the working directory, or if paired machines rely on the address.
bool has_name_of(const Setup& setup, bool is_relative, const StartRecord& record) {
  if (setup.options.cluster != record.cluster) return false;
  if (!setup.options.name.empty()) return setup.options.name == record.name;
  return is_relative || trust::listens_securely(setup.protection.security.mode);
}

Result<void> check_replaces_no_store(const Setup& setup, bool is_relative) {
  if (setup.listen.port == 0) return {};
  const fs::path& data = setup.options.data;
  std::vector<StartRecord> namesakes;
  for (const fs::path& file : start_record_files()) {
    StartRecord record = read_start_record(file);
    if (record.data == data.native()) {
      if (is_visible(data / "db")) return {};
    } else if (has_address_of(setup.listen, record) && has_name_of(setup, is_relative, record)) {
      namesakes.push_back(std::move(record));
    }
  }
  if (namesakes.empty() || !is_new_store(data)) return {};
  for (const StartRecord& old : namesakes) {
    const auto has_work = holds_unfinished_work(old.data);
    if (has_work ? !*has_work : has_work.error().code == Code::kInUse) continue;
    return fail(needs_force(
        "cannot start a new, empty store in " + printable(data.native()) + ", because it would " +
        "take the place of the store " + printable(old.name) + " at " + setup.listen.text() +
        ", whose directory " + printable(old.data) +
        (has_work ? " still holds unfinished work" : " cannot be read") +
        "; start with that data directory, or give the new store another name or address"));
  }
  return {};
}

}  // namespace

Result<void> check_is_no_backup(const fs::path& data) {
  if (!is_unused_backup(data)) return {};
  return fail(needs_force(
      printable(data.native()) +
      " is a backup, and a start on it is a restore: the backup changes, its jobs can run again, "
      "and the original node is disabled; to only look into a backup, run `headrace job list "
      "--data " +
      printable(shell_word(data.native())) + "`; to restore it, run `headrace store restore`"));
}

Result<void> check_data_directory(const Setup& setup, bool is_relative) {
  if (!setup.keeps() || setup.internal.set || setup.options.force) return {};
  // With `moved`, the caller says that this is a restore.
  if (!setup.options.moved) {
    if (auto good = check_is_no_backup(setup.options.data); !good) return good;
  }
  return check_replaces_no_store(setup, is_relative);
}

void record_data_directory(const Setup& setup, std::uint16_t port) {
  if (setup.internal.set || setup.options.listen.empty()) return;
  const StartRecord record{setup.options.cluster, setup.options.name, setup.listen.host, port,
                           setup.options.data.native()};
  const fs::path own = folder_of_records() / setup.identity.id.hex();
  if (read_start_record(own) == record) return;
  for (const fs::path& file : start_record_files()) {
    const fs::path data = read_start_record(file).data;
    std::error_code ignored;
    if (data.empty() || data == setup.options.data || !is_visible(data / "db"))
      fs::remove(file, ignored);
  }
  if (make_private_folder(own.parent_path()))
    static_cast<void>(replace_private_file(own, call::to_bytes(record)));
}

}  // namespace headrace::runtime
