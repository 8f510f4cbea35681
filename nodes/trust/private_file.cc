#include "nodes/trust/private_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <system_error>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "nodes/storage/data_directory.h"
#include "transport/listening/local_users.h"

namespace headrace::runtime {
namespace {

tl::unexpected<Error> file_error(const char* verb, const std::filesystem::path& path,
                                 int error = errno) {
  Code code = Code::kStore;
  if (error == ENOENT || error == ENOTDIR || error == ENAMETOOLONG) code = Code::kNotFound;
  if (error == EACCES || error == EPERM) code = Code::kForbidden;
  if (error == EEXIST) code = Code::kInUse;
  return fail(code, std::string("cannot ") + verb + " " + printable(path.native()) + ": " +
                        std::generic_category().message(error));
}

// Writes `text` to a new file in the folder of `path`, and returns the name of the new file.
Result<std::string> write_draft(const std::filesystem::path& path, std::string_view text) {
  std::string draft = path.parent_path() / ".headrace-XXXXXX";
  const int fd = ::mkostemp(draft.data(), O_CLOEXEC);
  if (fd < 0) return file_error("create", path);
  ::close(fd);
  auto file = PrivateFile::open(draft, O_WRONLY | O_NOFOLLOW);
  const auto written = file ? file->write(text) : Result<void>(fail(file.error()));
  if (written) return draft;
  ::unlink(draft.c_str());
  return fail(written.error());
}

bool rename_unless_present(const char* from, const char* to) {
  if (::renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0) return true;
  // NFS lacks the flag, but has hard links.
  if ((errno != EINVAL && errno != ENOSYS) || ::link(from, to) != 0) return false;
  ::unlink(from);
  return true;
}

// A service may read the file as another user than the administrator who replaces it.
bool replace_with_rights(const char* draft, const char* path) {
  struct stat old {};
  const bool has_rights = ::stat(path, &old) != 0 || (::chown(draft, old.st_uid, old.st_gid) == 0 &&
                                                      ::chmod(draft, old.st_mode & 0777) == 0);
  // The owner of a file may not be able to keep its group, and the new file is then private.
  return (has_rights || old.st_uid == ::geteuid()) && ::rename(draft, path) == 0;
}

// Root may use the configuration folder of another user, as with `sudo -E`.
bool has_trusted_owner(const struct stat& file, const std::filesystem::path& path) {
  if (file.st_uid == 0 || file.st_uid == ::geteuid()) return true;
  struct stat folder {};
  return ::geteuid() == 0 && ::stat(path.parent_path().c_str(), &folder) == 0 &&
         folder.st_uid == file.st_uid;
}

bool is_mount_point(const std::filesystem::path& path) {
  std::error_code unknown;
  const auto real = std::filesystem::canonical(path, unknown);
  std::string escaped;
  for (const char c : real.native()) escaped += c == ' ' ? "\\040" : std::string(1, c);
  std::ifstream mounts("/proc/self/mounts");
  for (std::string device, point, rest; mounts >> device >> point && std::getline(mounts, rest);) {
    if (point == escaped) return true;
  }
  return false;
}

Result<void> write_atomically(const std::filesystem::path& path, std::string_view text,
                              bool replace) {
  const auto draft = write_draft(path, text);
  if (!draft) return fail(draft.error());
  const bool renamed = replace ? replace_with_rights(draft->c_str(), path.c_str())
                               : rename_unless_present(draft->c_str(), path.c_str());
  if (renamed) return sync_folder(path.parent_path());
  const int error = errno;
  ::unlink(draft->c_str());
  return file_error("create", path, error);
}

}  // namespace

Result<PrivateFile> PrivateFile::open(const std::filesystem::path& path, int flags) {
  const int fd = ::open(path.c_str(), flags | O_CLOEXEC | O_NOCTTY, 0600);
  if (fd < 0) return file_error("open", path);
  PrivateFile file(path, fd);
  if (::fstat(fd, &file.status_) != 0) return file_error("open", path);
  return file;
}

PrivateFile::~PrivateFile() {
  if (fd_ >= 0) ::close(fd_);
}

Result<void> PrivateFile::check_private() const {
  if (!S_ISREG(status_.st_mode)) return {};
  return check_mode(false).and_then([this] { return check_owner(); });
}

Result<void> PrivateFile::check_hidden() const {
  if (!S_ISREG(status_.st_mode) || is_mounted_secret()) return {};
  // That is how an administrator shares a file with a service.
  const bool is_for_group =
      status_.st_uid != ::geteuid() || (status_.st_uid == 0 && status_.st_gid != 0);
  return check_mode(is_for_group);
}

Result<void> PrivateFile::check_secret() const {
  if (!S_ISREG(status_.st_mode) || is_mounted_secret()) return {};
  // Root manages the credentials that it has given to the users of services.
  if (::geteuid() == 0 && transport::is_trusted_user(status_.st_uid)) return check_hidden();
  return check_hidden().and_then([this] { return check_owner(); });
}

Result<void> PrivateFile::check_mode(bool is_for_group) const {
  const mode_t others = status_.st_mode & (is_for_group ? S_IRWXO : S_IRWXG | S_IRWXO);
  const bool writable = (others & (S_IWGRP | S_IWOTH)) != 0;
  const bool readable = (others & (S_IRGRP | S_IROTH)) != 0;
  if (!writable && !readable) return {};
  const auto name = printable(path_.native());
  const std::string can = !writable ? "read " : readable ? "read and change " : "change ";
  return fail(
      Code::kForbidden,
      "other users can " + can + name +
          (is_for_group ? "; give the file to this program's user or group, and run: chmod o-rw "
                        : "; run: chmod 600 ") +
          shell_word(name));
}

Result<void> PrivateFile::check_owner() const {
  if (has_trusted_owner(status_, path_)) return {};
  const auto name = printable(path_.native());
  return fail(Code::kForbidden, "user " + std::to_string(status_.st_uid) + " owns " + name +
                                    ", and can change it; if you trust the file, run: chown " +
                                    std::to_string(::geteuid()) + ' ' + shell_word(name));
}

// A read-only file system alone proves nothing, because systemd shows a service all files that way.
bool PrivateFile::is_mounted_secret() const {
  if ((status_.st_mode & S_IWOTH) != 0) return false;
  const auto folder = path_.parent_path();
  if (!folder.empty() && (folder == service_secrets_folder() || folder == "/run/secrets"))
    return true;
  struct statvfs mount {};
  if (::fstatvfs(fd_, &mount) != 0 || (mount.f_flag & ST_RDONLY) == 0) return false;
  return is_mount_point(path_) || is_mount_point(folder);
}

// With the umask 002, a folder is writable for its group, which then has only one user.
Result<void> check_private_folder(const std::filesystem::path& folder) {
  struct stat status {};
  if (::stat(folder.c_str(), &status) != 0 || (status.st_mode & S_ISVTX) != 0) return {};
  const bool own_group = status.st_gid == ::getegid() || status.st_gid == status.st_uid;
  if ((status.st_mode & (own_group ? S_IWOTH : S_IWOTH | S_IWGRP)) == 0) return {};
  const auto name = printable(folder.native());
  return fail(Code::kForbidden, "other users can replace the files in " + name +
                                    "; run: chmod 700 " + shell_word(name));
}

Result<std::string> PrivateFile::read(std::size_t most) {
  if (S_ISDIR(status_.st_mode))
    return fail(Code::kInvalid, printable(path_.native()) + " is a directory, not a file");
  std::string text;
  std::array<char, 8192> part{};
  while (text.size() <= most) {
    const auto got = ::read(fd_, part.data(), part.size());
    if (got == 0) return text;
    if (got < 0 && errno != EINTR) return file_error("read", path_);
    if (got > 0) text.append(part.data(), static_cast<std::size_t>(got));
  }
  return fail(Code::kInvalid, printable(path_.native()) + " is too large; the limit is " +
                                  std::to_string(most) + " bytes");
}

Result<void> PrivateFile::write(std::string_view text) {
  while (!text.empty()) {
    const auto wrote = ::write(fd_, text.data(), text.size());
    if (wrote < 0 && errno != EINTR) return file_error("write", path_);
    if (wrote > 0) text.remove_prefix(static_cast<std::size_t>(wrote));
  }
  // Some file systems cannot sync a folder.
  if (::fsync(fd_) != 0 && errno != EINVAL) return file_error("sync", path_);
  return {};
}

void PrivateFile::give_to_owner_of_folder() const {
  struct stat folder {};
  if (::geteuid() == 0 && ::stat(path_.parent_path().c_str(), &folder) == 0)
    static_cast<void>(!::fchown(fd_, folder.st_uid, folder.st_gid));
}

Result<void> PrivateFile::lock() {
  while (::flock(fd_, LOCK_EX) != 0) {
    if (errno != EINTR) return file_error("lock", path_);
  }
  return {};
}

bool is_visible(const std::filesystem::path& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) == 0) return true;
  // After any other error, such as a disk fault, the caller opens the file and reports the cause.
  return errno != ENOENT && errno != ENOTDIR && errno != ENAMETOOLONG && errno != EACCES &&
         errno != EPERM;
}

std::filesystem::path service_secrets_folder() {
  const char* folder = std::getenv("CREDENTIALS_DIRECTORY");
  return folder != nullptr && *folder == '/' ? folder : "";
}

std::string expand_service_secret(std::string path) {
  constexpr std::string_view kVariable = "$CREDENTIALS_DIRECTORY/";
  const auto folder = service_secrets_folder();
  if (folder.empty() || !path.starts_with(kVariable)) return path;
  return path.replace(0, kVariable.size(), (folder / "").native());
}

std::filesystem::path expand_path(const std::filesystem::path& path) {
  std::string text = expand_service_secret(path);
  if (text == "~" || text.starts_with("~/")) {
    if (const auto base = home_directory(); !base.empty()) text.replace(0, 1, base.native());
  }
  std::error_code error;
  const auto whole = std::filesystem::absolute(text, error);
  return error ? std::filesystem::path(text) : whole;
}

Result<void> make_private_folder(const std::filesystem::path& folder) {
  if (is_visible(folder)) return {};
  const auto parent = folder.parent_path();
  if (parent != folder) {
    if (auto made = make_private_folder(parent); !made) return made;
  }
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) return file_error("create", folder);
  return sync_folder(parent);
}

Result<void> sync_folder(const std::filesystem::path& folder) {
  auto opened = PrivateFile::open(folder, O_RDONLY | O_DIRECTORY);
  if (opened) return opened->write("");
  // A user can create files in a folder without the right to list the folder.
  if (opened.error().code == Code::kForbidden) return {};
  return fail(opened.error());
}

Result<void> create_private_file(const std::filesystem::path& path, std::string_view text) {
  return write_atomically(path, text, false);
}

Result<void> replace_private_file(const std::filesystem::path& path, std::string_view text) {
  std::error_code missing;
  const auto target = std::filesystem::canonical(path, missing);
  return write_atomically(missing ? path : target, text, true);
}

Result<void> check_can_create(const std::filesystem::path& path) {
  struct stat status {};
  if (::lstat(path.c_str(), &status) == 0) return file_error("create", path, EEXIST);
  if (errno != ENOENT) return file_error("create", path);
  const auto draft = write_draft(path, std::string(4096, '\n'));
  if (!draft) return fail(draft.error());
  ::unlink(draft->c_str());
  return {};
}

std::string ascii_of(std::string_view text) {
  std::string kept;
  for (const char c : text) {
    if (c == '\n' || (c >= ' ' && c <= '~')) kept += c;
  }
  return kept;
}

}  // namespace headrace::runtime
