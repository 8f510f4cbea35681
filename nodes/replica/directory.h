// Directory: the files that a replica has in its host's data directory. docs/internals/store.md
// lists them. The functions block on the disk, fail with kStore, and may be repeated after a crash.
// No store may be open in a directory that they rename or delete.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/replica/members.h"

namespace headrace::hosting {

class Directory final {
 public:
  explicit Directory(std::filesystem::path data) : data_(std::move(data)) {}

  std::filesystem::path replica() const { return data_ / "replica"; }
  std::filesystem::path staging() const { return data_ / "replica.new"; }

  // Whether there is anything to open or to clean up.
  bool is_used() const;
  Result<bool> has_replica() const;
  Bytes place() const;  // The location fingerprint, for replica::Options.

  // Returns nothing if the file is missing or damaged.
  std::optional<replica::Config> remembered() const;
  Result<void> remember(const replica::Config& config) const;
  Result<void> forget() const;

  // The marker is inside the replica, so it goes away with the damaged files.
  Result<void> mark_damaged(const std::string& why) const;
  std::optional<std::string> damage() const;
  // Records damage that the set's node has found in a voting replica. Verification may miss it.
  Result<void> mark_damaged_row(const std::string& why) const;
  std::optional<std::string> damaged_row() const;

  // The time up to which the replica has all acknowledged work. The file is not synced. Without a
  // `time`, the function only creates the file.
  void note_fresh_at(std::optional<WallTime> time) const;
  std::optional<WallTime> fresh_at() const;

  Result<void> discard_staging() const;
  // Replaces the replica by the staging directory, which is complete and synced. With `keep`, the
  // old replica is set aside.
  Result<void> swap_in(bool keep) const;
  // Finishes a swap or a deletion that was interrupted, and discards an incomplete copy.
  Result<void> settle() const;
  // Returns the new path, which is empty if there was no replica.
  Result<std::filesystem::path> set_aside() const;
  Result<void> remove() const;
  // Like set_aside(), for a replica that may have work which its set lacks. `superseded` says that
  // the set has a newer generation.
  Result<std::filesystem::path> set_aside_for_salvage(bool superseded) const;
  // The replicas that were set aside in that way and have not been salvaged, oldest first.
  std::vector<std::filesystem::path> awaiting_salvage() const;

 private:
  std::filesystem::path complete() const { return data_ / "replica.complete"; }
  std::filesystem::path old() const { return data_ / "replica.old"; }
  std::filesystem::path config_file() const { return data_ / "replica.config"; }
  std::filesystem::path marker() const { return replica() / "damaged"; }
  std::filesystem::path freshness_file() const { return replica() / "fresh-at"; }
  Result<void> write_marker(const std::filesystem::path& path, const std::string& why) const;
  Result<void> move_if_there(const std::filesystem::path& from,
                             const std::filesystem::path& to) const;

  std::filesystem::path data_;
};

// `kept` is a replica that was set aside. The first function costs one stat().
bool awaits_salvage(const std::filesystem::path& kept);
bool was_superseded(const std::filesystem::path& kept);
bool had_damaged_row(const std::filesystem::path& kept);
Result<void> mark_salvaged(const std::filesystem::path& kept);

}  // namespace headrace::hosting
