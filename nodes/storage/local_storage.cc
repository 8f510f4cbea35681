#include "nodes/storage/local_storage.h"

#include <utility>

namespace headrace::runtime {

Result<std::unique_ptr<Storage>> LocalStorage::open(const std::filesystem::path& directory,
                                                    LevelDbOptions options) {
  auto store = LevelDbStore::open(directory, std::move(options));
  if (!store) return fail(store.error());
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
