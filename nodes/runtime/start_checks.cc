#include "nodes/runtime/start_checks.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <fstream>
#include <vector>

#include "core/base/reason.h"
#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/call/fields.h"
#include "core/store/backup_mark.h"
#include "core/store/directory.h"
#include "core/store/files.h"
#include "nodes/storage/data_directory.h"
#include "nodes/storage/stopped_store.h"
#include "nodes/trust/private_file.h"
#include "transport/address.h"
#include "transport/listening/local_users.h"

namespace headrace::runtime {
namespace {

namespace fs = std::filesystem;

// Machines and network namespaces can share a home directory, but each has its own ports.
struct PortSpace {
  std::string machine{}, boot{}, network{};

  static PortSpace here() {
    std::array<char, HOST_NAME_MAX + 1> name{};
    ::gethostname(name.data(), name.size() - 1);
    std::error_code unknown;
    PortSpace space{name.data(), "", fs::read_symlink("/proc/self/ns/net", unknown).native()};
    std::ifstream("/proc/sys/kernel/random/boot_id") >> space.boot;
    return space;
  }
  // The number of a namespace means nothing after a reboot.
  bool is_same_as(const PortSpace& other) const {
    return machine == other.machine && (boot != other.boot || network == other.network);
  }
  bool operator==(const PortSpace&) const = default;
};

// Where a store has last started.
struct StartRecord {
  std::string cluster{}, name{}, host{};
  std::uint64_t port = 0;
  std::string data{};
  PortSpace space{};

  void fields(auto& f) {
    f.bin(cluster, PATH_MAX).bin(name, PATH_MAX).bin(host, PATH_MAX).number(port);
    f.bin(data, PATH_MAX);
    f.bin(space.machine, PATH_MAX).bin(space.boot, PATH_MAX).bin(space.network, PATH_MAX);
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

bool has_run_at(const transport::Endpoint& listen, const StartRecord& record) {
  return has_address_of(listen, record) && record.space.is_same_as(PortSpace::here());
}

// Zero if the directory has no readable identity.
NodeId id_of_store(const fs::path& data) {
  if (!is_visible(data / "identity.key")) return {};
  const auto identity = keep_identity(data);
  return identity ? identity->id : NodeId{};
}

StartRecord record_of(const NodeId& store) {
  return read_start_record(folder_of_records() / store.hex());
}

// Programs that name no node use whichever store has the default port, so an idle store counts too.
Result<void> check_takes_no_default_port(const Setup& setup) {
  const transport::Endpoint& listen = setup.listen;
  if (listen.port != transport::kDefaultPort) return {};
  // The bind reports a port that is in use.
  if (transport::listener_at({listen.is_wildcard() ? "127.0.0.1" : listen.host, listen.port}))
    return {};
  const fs::path& data = setup.options.data;
  const NodeId own = id_of_store(data);
  for (const fs::path& file : start_record_files()) {
    const StartRecord old = read_start_record(file);
    if (!has_run_at(listen, old) || !is_visible(fs::path(old.data) / "db")) continue;
    const NodeId other = id_of_store(old.data);
    const bool is_replaced = !other.is_zero() && other.hex() != file.filename().native();
    if (is_replaced || old.data == data.native() || (other == own && !own.is_zero())) continue;
    if (read_store_history(data).met_stores.contains(other)) continue;
    const StoreHistory history = read_store_history(old.data);
    if (history.has_retired || history.met_stores.contains(own)) continue;
    const StartRecord last = record_of(own);
    return fail(needs_force(
        "cannot start the store in " + printable(data.native()) + " at " + listen.text() +
        ", because that is the address of the stopped store " + printable(old.name) + " in " +
        printable(old.data) + ", whose clients and workers would use the wrong store; start " +
        "with that data directory, or choose another address with --listen" +
        (last.data.empty()
             ? ""
             : " (this store last ran at " +
                   transport::Endpoint{last.host, static_cast<std::uint16_t>(last.port)}.text() +
                   ")")));
  }
  return {};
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

// The other directory in which this store has last started, if that directory still has the store.
std::optional<fs::path> original_of(const fs::path& data) {
  const NodeId own = id_of_store(data);
  const fs::path last = record_of(own).data;
  std::error_code unknown;
  if (last.empty() || !is_visible(last / "db") || fs::equivalent(last, data, unknown)) return {};
  return id_of_store(last) == own ? std::optional(last) : std::nullopt;
}

// Each start of a store changes the numbers of its files.
bool has_same_files(const fs::path& data, const fs::path& other) {
  const auto are_alike = [](const auto& ours, const auto& theirs) {
    return ours.first == theirs.first && ours.second.size == theirs.second.size;
  };
  const DatabaseFiles ours = list_files(data / "db"), theirs = list_files(other / "db");
  return std::ranges::equal(ours.logs, theirs.logs, are_alike) &&
         std::ranges::equal(ours.tables, theirs.tables, are_alike);
}

// A running original keeps its copy on hold. A stopped one cannot, and would be disabled for good.
Result<void> check_has_no_stopped_original(const fs::path& data) {
  const auto original = original_of(data);
  if (!original || !DirectoryHold::share(*original) || has_same_files(data, *original)) return {};
  return fail(needs_force(
      printable(data.native()) + " is an outdated copy of the stopped store in " +
      printable(original->native()) + ", which a start on the copy would disable, together with " +
      "its newer jobs; start with that data directory, or pass --moved if the copy replaces it"));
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
    if (auto good = check_has_no_stopped_original(setup.options.data); !good) return good;
  }
  if (auto good = check_replaces_no_store(setup, is_relative); !good) return good;
  return check_takes_no_default_port(setup);
}

bool last_ran_at_other_port(const fs::path& data) {
  const StartRecord last = record_of(id_of_store(data));
  return !last.data.empty() && last.port != transport::kDefaultPort;
}

Error with_store_at_address(Error error, const Setup& setup) {
  if (error.code != Code::kInUse) return error;
  for (const fs::path& file : start_record_files()) {
    const StartRecord record = read_start_record(file);
    if (!has_run_at(setup.listen, record) || record.data == setup.options.data.native() ||
        !is_visible(fs::path(record.data) / "db"))
      continue;
    if (const auto hold = DirectoryHold::share(record.data);
        hold || hold.error().code != Code::kInUse)
      continue;
    error.message +=
        "; the store " + printable(record.name) + " in " + printable(record.data) + " runs there";
    break;
  }
  return error;
}

void forget_data_directory(const fs::path& data) {
  std::error_code ignored;
  if (const NodeId id = id_of_store(data); fs::equivalent(record_of(id).data, data, ignored))
    fs::remove(folder_of_records() / id.hex(), ignored);
}

void record_data_directory(const Setup& setup, std::uint16_t port) {
  if (setup.internal.set || setup.options.listen.empty()) return;
  const StartRecord record{setup.options.cluster,       setup.options.name, setup.listen.host, port,
                           setup.options.data.native(), PortSpace::here()};
  const fs::path own = folder_of_records() / setup.identity.id.hex();
  const StartRecord last = read_start_record(own);
  // A daemon that has found its default port taken keeps its right to that port.
  const bool is_displaced =
      setup.listen.port == 0 && last.port == transport::kDefaultPort && last.data == record.data;
  if (last == record || is_displaced) return;
  // This copy is on hold, and its running original must be able to start again.
  if (const auto original = original_of(setup.options.data);
      original && !setup.options.moved && !DirectoryHold::share(*original))
    return;
  for (const fs::path& file : start_record_files()) {
    const StartRecord old = read_start_record(file);
    const fs::path data = old.data;
    const bool is_succeeded = port == transport::kDefaultPort && has_run_at(setup.listen, old);
    std::error_code ignored;
    if (data.empty() || data == setup.options.data || is_succeeded || !is_visible(data / "db"))
      fs::remove(file, ignored);
  }
  if (make_private_folder(own.parent_path()))
    static_cast<void>(replace_private_file(own, call::to_bytes(record)));
}

}  // namespace headrace::runtime
