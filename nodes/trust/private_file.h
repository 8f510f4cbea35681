// The files of the configuration folder, which only their owner may read. Any thread. The functions
// block on the disk. An error names the path, and never quotes the contents.
#pragma once

#include <sys/stat.h>

#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "headrace/error.h"

namespace headrace::runtime {

// An open file or folder.
class PrivateFile final {
 public:
  // `flags` are those of open(2). A new file gets the mode 0600. kNotFound, kForbidden, kStore.
  static Result<PrivateFile> open(const std::filesystem::path& path, int flags);
  ~PrivateFile();
  PrivateFile(PrivateFile&& other) noexcept
      : path_(std::move(other.path_)), fd_(std::exchange(other.fd_, -1)), status_(other.status_) {}
  PrivateFile& operator=(PrivateFile&&) = delete;

  // As it was when the file was opened.
  const struct stat& status() const { return status_; }
  // kForbidden if other users can read or change the file. The message names the remedy.
  Result<void> check_private() const;
  // Like check_private(), for a file that an administrator or a platform may have provided. A group
  // may have access to a file of another user or of root. The secrets that systemd, Docker and
  // Kubernetes mount are protected by other means than their mode.
  Result<void> check_secret() const;
  // Like check_secret(), but any user may own the file.
  Result<void> check_hidden() const;

  // Reads to the end. kInvalid: the file is a folder, or has more than `most` bytes.
  Result<std::string> read(std::size_t most);
  // Writes `text`, and syncs the file.
  Result<void> write(std::string_view text);
  // Root calls this after it has created a file in another user's folder, as with `sudo -E`.
  void give_to_owner_of_folder() const;
  // Waits for an exclusive lock, which lasts until the file is closed.
  Result<void> lock();

 private:
  PrivateFile(std::filesystem::path path, int fd) : path_(std::move(path)), fd_(fd) {}

  Result<void> check_mode(bool is_for_group) const;
  Result<void> check_owner() const;
  bool is_mounted_secret() const;

  std::filesystem::path path_;
  int fd_;
  struct stat status_ {};
};

// False also if this user cannot enter a folder on the way to `path`.
bool is_visible(const std::filesystem::path& path);

// kForbidden if other users can replace or delete the files in the folder.
Result<void> check_private_folder(const std::filesystem::path& folder);

// The folder in which systemd gives a service its secrets: $CREDENTIALS_DIRECTORY. Empty if unset.
std::filesystem::path service_secrets_folder();
// Replaces a leading `$CREDENTIALS_DIRECTORY/`, if that variable is set.
std::string expand_service_secret(std::string path);

// Like expand_service_secret(). Also replaces a leading `~` by the home directory, and makes the
// path absolute.
std::filesystem::path expand_path(const std::filesystem::path& path);

// Creates the folder and its missing parents with the mode 0700.
Result<void> make_private_folder(const std::filesystem::path& folder);
Result<void> sync_folder(const std::filesystem::path& folder);

// These functions are atomic, and sync the file and its folder. kInUse: the file exists.
Result<void> create_private_file(const std::filesystem::path& path, std::string_view text);
// An existing file keeps its owner and its mode. A symbolic link keeps pointing to the file.
Result<void> replace_private_file(const std::filesystem::path& path, std::string_view text);
// Returns the error that create_private_file() would return now, and leaves no file behind.
Result<void> check_can_create(const std::filesystem::path& path);

// Keeps only line feeds and printable ASCII. For an ASCII file, this undoes what editors and shells
// add: a byte order mark, UTF-16, carriage returns and typographic quotes.
std::string ascii_of(std::string_view text);

}  // namespace headrace::runtime
