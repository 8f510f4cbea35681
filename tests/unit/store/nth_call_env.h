// NthCallEnv: of all calls that open, write, sync, rename or remove a file the Nth fails, alone or
// with all behind it. Its syncs do nothing.
#pragma once

#include <leveldb/env.h>

#include <atomic>
#include <memory>
#include <string>

namespace headrace::test {

class NthCallEnv final : public leveldb::EnvWrapper {
  using Status = leveldb::Status;

 public:
  NthCallEnv(leveldb::Env& below, int nth, bool for_good)
      : EnvWrapper(&below), nth_(nth), for_good_(for_good) {}

  bool failed() const { return calls_ >= nth_; }
  bool compacted() const { return compacted_; }  // has begun to

  Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override {
    *file = nullptr;
    auto status = fails() ? error() : target()->NewWritableFile(name, file);
    if (status.ok()) *file = new File(*this, *file);
    return status;
  }
  Status NewSequentialFile(const std::string& name, leveldb::SequentialFile** file) override {
    return fails() ? error() : target()->NewSequentialFile(name, file);
  }
  Status NewRandomAccessFile(const std::string& name, leveldb::RandomAccessFile** file) override {
    return fails() ? error() : target()->NewRandomAccessFile(name, file);
  }
  Status RenameFile(const std::string& from, const std::string& to) override {
    return fails() ? error() : target()->RenameFile(from, to);
  }
  Status RemoveFile(const std::string& name) override {
    return fails() ? error() : target()->RemoveFile(name);
  }
  void Schedule(void (*function)(void*), void* argument) override {
    compacted_ = true;
    target()->Schedule(function, argument);
  }

 private:
  class File final : public leveldb::WritableFile {
   public:
    File(NthCallEnv& env, leveldb::WritableFile* below) : env_(env), below_(below) {}
    Status Append(const leveldb::Slice& data) override {
      if (!env_.fails()) return below_->Append(data);
      below_->Append({data.data(), data.size() / 2});
      return error();
    }
    Status Flush() override { return env_.fails() ? error() : below_->Flush(); }
    Status Sync() override { return Flush(); }
    Status Close() override { return env_.fails() ? error() : below_->Close(); }

   private:
    NthCallEnv& env_;
    const std::unique_ptr<leveldb::WritableFile> below_;
  };

  static Status error() { return Status::IOError("Input/output error"); }
  bool fails() { return for_good_ ? ++calls_ >= nth_ : ++calls_ == nth_; }

  const int nth_;
  const bool for_good_;
  std::atomic<int> calls_{0};
  std::atomic<bool> compacted_{false};
};

}  // namespace headrace::test
