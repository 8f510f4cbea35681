// `log`: appends each event to a file, as one line of JSON. A full file becomes FILE.1, that one
// FILE.2, up to FILE.keep.
//
// Clients name files in the daemon's own folder only: a file of their choice could be one that
// somebody executes. Several registrations may share a file, and others may move it away: the path
// is looked at before each line.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "core/base/utf8.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/event_json.h"

namespace headrace::daemon {
namespace {

constexpr std::uint64_t kMaxBytes = 10 << 20;

tl::unexpected<Error> failed(const std::string& what) {
  return fail(Code::kStore, what + ": " + std::strerror(errno));
}

class LogAction final : public Action {
 public:
  LogAction(std::filesystem::path file, std::uint64_t max_bytes, unsigned keep)
      : file_(std::move(file)), max_bytes_(max_bytes), keep_(keep) {}
  ~LogAction() override { close(); }

  Result<void> act(const ActionEvent& event, const ActionTurn&) override {
    auto text = line(to_json(event)) + '\n';
    if (auto opened = open(text.size()); !opened) return opened;
    if (std::exchange(torn_, false)) text.insert(0, 1, '\n');
    const auto written = ::write(fd_, text.data(), text.size());
    if (written == static_cast<ssize_t>(text.size())) return {};
    torn_ = written > 0;
    return written < 0 ? failed("cannot write " + file_.string())
                       : fail(Code::kFull, "the disk of " + file_.string() + " is full");
  }

  // Makes sure that it can be written, so that whoever registers hears of it.
  Result<void> open(std::size_t more) {
    struct stat path {};
    struct stat held {};
    const bool there = ::stat(file_.c_str(), &path) == 0;
    const bool same = there && fd_ >= 0 && ::fstat(fd_, &held) == 0 && path.st_ino == held.st_ino &&
                      path.st_dev == held.st_dev;
    const auto size = there ? static_cast<std::uint64_t>(path.st_size) : 0;
    const bool full = size > 0 && size + more > max_bytes_ && S_ISREG(path.st_mode);
    if (same && !full) return {};
    close();
    if (full) rotate();
    fd_ = ::open(file_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd_ < 0) return failed("cannot open " + file_.string());
    return {};
  }

 private:
  std::filesystem::path numbered(unsigned number) const {
    if (number == 0) return file_;
    return file_.string() + "." + std::to_string(number);
  }

  void rotate() {
    std::error_code ignored;  // the new file is written in any case
    if (keep_ == 0) std::filesystem::remove(file_, ignored);
    for (unsigned number = keep_; number > 0; --number) {
      std::filesystem::rename(numbered(number - 1), numbered(number), ignored);
    }
  }

  void close() {
    if (fd_ >= 0) ::close(std::exchange(fd_, -1));
  }

  const std::filesystem::path file_;
  const std::uint64_t max_bytes_;
  const unsigned keep_;
  int fd_ = -1;
  bool torn_ = false;  // the last line was cut short
};

bool is_plain_name(const std::string& name) {
  return !name.empty() && name.size() <= 100 && name.front() != '.' &&
         std::all_of(name.begin(), name.end(),
                     [](char c) { return c > ' ' && c < 127 && c != '/' && c != '\\'; });
}

}  // namespace

Result<std::unique_ptr<Action>> make_log(KeyValues& settings, const ActionPlace& place) {
  const auto file = settings.required("file");
  if (!place.trusted && !is_plain_name(file)) {
    settings.refuse(shown(file) + " is not a plain file name; clients can only log to files in " +
                    place.logs.string() + "; " + place.how_to_allow());
  }
  const auto max_bytes = settings.size("max-bytes", kMaxBytes);
  const auto keep = static_cast<unsigned>(settings.number("keep", 5, 0, 1000));
  if (auto good = settings.done(); !good) return fail(good.error());
  if (!place.node) return nullptr;
  std::error_code error;
  std::filesystem::create_directories(place.logs, error);
  // An absolute one stands as it is.
  auto action = std::make_unique<LogAction>(place.logs / file, max_bytes, keep);
  if (auto opened = action->open(0); !opened) return fail(opened.error());
  return action;
}

}  // namespace headrace::daemon
