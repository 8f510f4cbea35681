// LocalStorage: the Storage of a node that has a data directory of its own.
#pragma once

#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include "core/store/leveldb_store.h"
#include "nodes/storage/storage.h"
#include "transport/system/forks.h"

namespace headrace::runtime {

class LocalStorage final : public Storage {
 public:
  // See LevelDbStore::open().
  static Result<std::unique_ptr<Storage>> open(const std::filesystem::path& directory,
                                               LevelDbOptions options);
  explicit LocalStorage(std::unique_ptr<LevelDbStore> store)
      : store_(std::move(store)),
        not_for_children_(transport::NotForChildren::descriptor(store_->hold().fd())) {}

  Result<void> start(Reports reports) override;
  Store& store() override { return *store_; }
  void metrics(MetricList& out) const override { store_->metrics(out); }
  void submit(std::vector<Commit> commits) override { commits_->submit(std::move(commits)); }
  ReadThread& reads() override { return *reads_; }
  ReadThread& searches() override { return *searches_; }

 private:
  std::unique_ptr<LevelDbStore> store_;  // Outlives its threads.
  transport::NotForChildren not_for_children_;
  std::unique_ptr<CommitThread> commits_;
  std::unique_ptr<ReadThread> reads_;
  std::unique_ptr<ReadThread> searches_;
};

}  // namespace headrace::runtime
