// FileWatch: notices when another program deletes a file of an open database, and saves what the
// process still has of that file.
//
// Writes and syncs succeed in a deleted file, but no restart would find them. LevelDB's logs are
// named *.log, so a cleanup may also rotate or truncate them. Every file that LevelDB opens or removes
// passes through this Env, which therefore knows the files that must exist.
//
// Owned by LevelDbStore, and outlives its database. Any thread. Every function may block on the disk.
#pragma once

#include <leveldb/env.h>
#include <sys/types.h>

#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "headrace/bytes.h"

namespace headrace {

class FileWatch final : public leveldb::EnvWrapper {
 public:
  struct Losses {
    std::vector<std::string> restored;  // These files are back.
    std::vector<std::string> logs;      // Their rows are only in the write buffer.
    std::vector<std::string> reopen;    // The database must be closed, which brings these back.
    std::vector<std::string> lost;      // Nothing is left of these, or they cannot be written.
  };

  FileWatch(leveldb::Env* below, std::filesystem::path database)
      : EnvWrapper(below), database_(std::move(database)) {}

  void on_opened();
  // Call after the database has closed. Writes back the logs and the MANIFEST if they are missing.
  void on_closed();
  // Remembers the contents of a small file that does not change while the database is open.
  void protect(const std::filesystem::path& file);

  // False if the directory was deleted, moved or replaced, so that nothing may be written there.
  bool is_in_place() const;
  bool has_logs();  // Cheap enough for each write.
  bool has_all_files();
  Losses restore();
  void forget_logs(const std::vector<std::string>& logs);  // Once their rows are in a table.

  leveldb::Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override;
  leveldb::Status NewRandomAccessFile(const std::string& name,
                                      leveldb::RandomAccessFile** file) override;
  leveldb::Status RemoveFile(const std::string& name) override;

 private:
  class OpenTable;
  // Keeps a file readable after its deletion, and its inode from being reused.
  class Held final {
   public:
    explicit Held(const std::string& name);
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;
    ~Held();

    bool is_at(const std::string& name) const;
    bool is_log_at(const std::string& name);  // Also false if the log has been truncated.
    bool copy_to(const std::string& name) const;

   private:
    int fd_;
    dev_t device_ = 0;
    ino_t inode_ = 0;  // 0 if unknown.
    bool had_record_ = false;
  };

  std::vector<std::string> missing_tables();

  const std::filesystem::path database_;
  std::optional<Held> directory_;
  std::pair<dev_t, ino_t> lock_file_{};  // LevelDB keeps that file open.

  std::mutex mutex_;  // Guards the members below, whose keys are paths.
  std::map<std::string, Held> logs_, manifests_;
  std::map<std::string, Bytes> small_files_;
  std::set<std::string> tables_;
  std::multimap<std::string, const leveldb::RandomAccessFile*> open_tables_;
};

}  // namespace headrace
