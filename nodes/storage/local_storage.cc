#include "nodes/storage/local_storage.h"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <utility>

#include "core/base/utf8.h"

namespace headrace::runtime {
namespace {

// Only a container's main program counts, which is process 1 or the child of an init process. A
// store that somebody starts in a shell of a development container is not meant to outlast it.
bool is_lost_with_container(const std::filesystem::path& directory) {
  struct statfs about {};
  return (::getpid() == 1 || ::getppid() == 1) && ::statfs(directory.c_str(), &about) == 0 &&
         about.f_type == OVERLAYFS_SUPER_MAGIC;
}

}  // namespace

Result<std::unique_ptr<Storage>> LocalStorage::open(const std::filesystem::path& directory,
                                                    LevelDbOptions options) {
  const Log log = options.note;
  auto store = LevelDbStore::open(directory, std::move(options));
  if (!store) return fail(store.error());
  if (log && is_lost_with_container(directory)) {
    log(LogCode::warning("store.not_on_volume"),
        "the data directory " + printable(directory.native()) +
            " is in the container's own file system, so its jobs are lost with the container; "
            "mount a volume there, for example with `docker run -v jobs:/data`");
  }
  return std::make_unique<LocalStorage>(std::move(*store));
}

Result<void> LocalStorage::start(Reports reports) {
  commits_ = std::make_unique<CommitThread>(*store_, std::move(reports.committed),
                                            [this] { return store_->look_at_disk(); });
  reads_ = std::make_unique<ReadThread>(*store_, reports.read, reports.failed);
  searches_ = std::make_unique<ReadThread>(*store_, reports.read, reports.failed);
  if (auto started = commits_->start(); !started) return started;
  if (auto started = reads_->start("hr-read"); !started) return started;
  return searches_->start("hr-find");
}

}  // namespace headrace::runtime
