#include "nodes/storage/local_storage.h"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cstdlib>
#include <utility>

#include "core/base/utf8.h"

namespace headrace::runtime {
namespace {

namespace fs = std::filesystem;

// Only a container's main program counts, which is process 1 or the child of an init process. A
// store that somebody starts in a shell of a development container is not meant to outlast it.
bool is_lost_with_container(fs::path directory) {
  if (::getpid() != 1 && ::getppid() != 1) return false;
  const char* allowed = std::getenv("HEADRACE_ALLOW_NO_VOLUME");
  if (allowed != nullptr && std::string_view(allowed) == "1") return false;
  struct statfs about {};
  while (::statfs(directory.c_str(), &about) != 0 && directory.has_relative_path())
    directory = directory.parent_path();
  return about.f_type == OVERLAYFS_SUPER_MAGIC;
}

// Nobody expects a store in the directory for temporary files to last, as in the tests of a project.
bool is_temporary(const fs::path& directory) {
  std::error_code unknown;
  const auto temporary = fs::temp_directory_path(unknown);
  const auto below = directory.lexically_relative(temporary);
  return !below.empty() && *below.begin() != "..";
}

}  // namespace

Result<std::unique_ptr<Storage>> LocalStorage::open(const std::filesystem::path& directory,
                                                    LevelDbOptions options) {
  if (is_lost_with_container(directory)) {
    const auto text = "the data directory " + printable(directory.native()) +
                      " is in the container's own file system, so its jobs would be lost with the "
                      "container; mount a volume there, for example with `docker run -v "
                      "jobs:/data`, or set HEADRACE_ALLOW_NO_VOLUME=1 if the jobs may be lost";
    // An existing store must open, or its jobs could not be moved elsewhere.
    if (std::error_code unknown; !fs::exists(directory / "db", unknown) && !is_temporary(directory))
      return fail(Code::kInvalid, "cannot create a store: " + text);
    if (options.note) options.note(LogCode::warning("store.not_on_volume"), text);
  }
  auto store = LevelDbStore::open(directory, std::move(options));
  if (!store) return fail(store.error());
  return std::make_unique<LocalStorage>(std::move(*store));
}

Result<void> LocalStorage::start(Reports reports) {
  store_->protect("identity.key");
  commits_ = std::make_unique<CommitThread>(*store_, std::move(reports.committed),
                                            [this] { return store_->look_at_disk(); });
  reads_ = std::make_unique<ReadThread>(*store_, reports.read, reports.failed);
  searches_ = std::make_unique<ReadThread>(*store_, reports.read, reports.failed);
  if (auto started = commits_->start(); !started) return started;
  if (auto started = reads_->start("hr-read"); !started) return started;
  return searches_->start("hr-find");
}

}  // namespace headrace::runtime
