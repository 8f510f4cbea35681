#include "core/store/files.h"

#include <fcntl.h>
#include <unistd.h>

#include <charconv>
#include <fstream>
#include <iterator>

namespace headrace {

DatabaseFiles list_files(const std::filesystem::path& database) {
  DatabaseFiles files;
  std::error_code ignored, gone;
  for (std::filesystem::directory_iterator at(database, ignored), last; at != last;
       at.increment(ignored)) {
    const auto name = at->path().filename().string();
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
    if (error != std::errc{}) continue;
    const std::string kind(end, name.data() + name.size());
    const DatabaseFile file{at->path(), at->file_size(gone)};
    if (gone) continue;
    if (kind == ".log") files.logs[number] = file;
    if (kind == ".ldb" || kind == ".sst") files.tables[number] = file;
  }
  return files;
}

namespace {

// The checksum of the first record. Empty if the log is missing.
std::optional<Bytes> start_of_log(const std::filesystem::path& log) {
  std::ifstream in(log, std::ios::binary);
  if (!in) return {};
  Bytes header(4, '\0');
  in.read(header.data(), static_cast<std::streamsize>(header.size()));
  return header.substr(0, static_cast<std::size_t>(in.gcount()));
}

}  // namespace

void note_synced_log(const std::filesystem::path& log) {
  std::ofstream(log.parent_path() / "SYNCED") << log.filename().string() << '\n'
                                              << start_of_log(log).value_or("");
}

std::optional<std::filesystem::path> emptied_log(const std::filesystem::path& database,
                                                 std::uint64_t first) {
  const auto note = read_file(database / "SYNCED").value_or(Bytes{});
  std::uint64_t number = 0;
  const auto* end = std::from_chars(note.data(), note.data() + note.size(), number).ptr;
  if (!BytesView(end, note.data() + note.size()).starts_with(".log\n") || number < first) return {};
  const auto line_end = note.find('\n');
  const auto log = database / note.substr(0, line_end);
  const auto start = start_of_log(log);
  if (!start || (!start->empty() && start->starts_with(note.substr(line_end + 1)))) return {};
  return log;
}

std::optional<Bytes> read_file(const std::filesystem::path& file) {
  std::ifstream in(file, std::ios::binary | std::ios::ate);
  if (!in) return {};
  const auto size = in.tellg();
  if (size < 0) return {};
  Bytes bytes(static_cast<std::size_t>(size), '\0');
  in.seekg(0).read(bytes.data(), size);
  if (in.gcount() != size) return {};
  return bytes;
}

bool sync_path(const std::filesystem::path& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  const bool synced = ::fsync(fd) == 0;
  ::close(fd);
  return synced;
}

bool cut_off(const std::filesystem::path& file, std::uint64_t at,
             const std::filesystem::path& aside) {
  const auto bytes = read_file(file);
  if (!bytes || at > bytes->size()) return false;
  std::ofstream out(aside, std::ios::binary | std::ios::app);
  out.write(bytes->data() + at, static_cast<std::streamsize>(bytes->size() - at));
  out.close();
  if (!out || !sync_path(aside) || !sync_path(aside.parent_path())) return false;
  return ::truncate(file.c_str(), static_cast<off_t>(at)) == 0 && sync_path(file);
}

}  // namespace headrace
