// UniqueKeys: the job that holds each unique key of a topic. All keys are in memory, up to
// limits::kUniqueBytes, so an add needs no read. The keys of stored jobs also have rows, which are
// written and erased with the jobs' standings. One thread.
#pragma once

#include <functional>
#include <optional>
#include <tuple>

#include "core/base/inline_text.h"
#include "core/base/name_index.h"
#include "core/base/sorted_pointers.h"
#include "core/job_store/journal.h"

namespace headrace::job {

class UniqueKeys final {
 public:
  struct Holder {
    JobId id;
    std::uint64_t number = 0;
    Level level = Level::kDisk;
    StoreTime until = StoreTime::max();  // The key expires then, unless it is released earlier.
    std::string queue{};                 // The queue that the job asked for.
    JobId predecessor{};                 // The job that has passed the key on, or zero.
    // The key has a window, but the job's earlier owner has kept no copy, and asks this owner.
    bool is_asked_for = false;
    // The job is unfinished here. When the window ends, the key becomes a key without a window.
    bool outlasts_window = false;
  };

  explicit UniqueKeys(Journal& journal) : journal_(journal) {}
  Result<void> open(const Snapshot& snapshot);  // Call after the journal. Fails with kStore.

  static std::string name_of(const std::string& topic, const std::string& key) {
    return topic + ' ' + key;
  }
  static std::string_view topic_of(std::string_view name) { return name.substr(0, name.find(' ')); }
  static std::size_t bytes_of(std::string_view name) { return name.size() + 100; }
  Result<void> has_room(std::size_t bytes) const;  // Fails with kFull.

  std::optional<Holder> find(const std::string& name, const Now& now) const;
  // Whether the holder's own run has added the job with these parameters, which then gets the key.
  static bool passes_on(const Holder& holder, BytesView params);
  void hold(Turn& turn, const Job& added);
  void hold(Turn& turn, std::string_view name, const Holder& holder);
  void mark_as_asked_for(Turn& turn, std::string_view name);
  bool is_held_without_window(std::string_view name, std::uint64_t job) const;
  bool has_keys_below(std::uint64_t job) const;           // Keys with a window do not count.
  bool has_asked_keys() const { return asked_for_ > 0; }  // See Holder::is_asked_for.
  // Visits the keys with a window in the order of their names, while `visit` returns true.
  // `after` is read only before the first visit.
  void each_with_window(std::string_view after,
                        const std::function<bool(std::string_view, const Holder&)>& visit) const;
  std::size_t size() const { return size_; }
  std::size_t with_window() const { return with_window_; }
  // Call before the job's standing is written. Returns false if the job held no key.
  bool release(const Job& job);
  // The job has finished or left, but holds its key for the rest of the window, if any is left.
  void keep_for_window(Turn& turn, const Job& job);
  // Another owner has the key now. Does nothing if the key has a different holder.
  void forget(const std::string& name, const JobId& holder);
  void forget_old(const Now& now);

 private:
  // A key and its Holder, in less memory.
  struct Entry : InlineText<Entry> {
    Level level = Level::kDisk;
    // No index depends on these flags.
    mutable bool is_asked_for = false, outlasts_window = false;
    std::uint16_t name_size = 0, queue_size = 0;
    JobId id{};
    std::uint64_t number = 0;
    StoreTime until{};

    // The text consists of the name, the queue and any predecessor.
    std::string_view name() const { return text().substr(0, name_size); }
    bool has_window() const { return until != StoreTime::max(); }
    Holder holder() const;
  };
  struct NameOf {
    std::string_view operator()(const Entry& key) const { return key.name(); }
  };
  struct ExpiryOf {
    auto operator()(const Entry& key) const {
      return std::tuple(key.until, key.number, key.name());
    }
  };

  void enter(std::string_view name, const Holder& holder);
  void erase(const Entry& key);
  void erase_from_memory(const Entry& key);

  Journal& journal_;
  SortedPointers<Entry::Ptr, ExpiryOf> by_expiry_;  // The keys without a window come last.
  NameIndex<const Entry> by_name_;
  SortedPointers<const Entry*, NameOf> windows_;  // Only the keys with a window.
  std::size_t size_ = 0, with_window_ = 0, asked_for_ = 0, bytes_ = 0;
};

}  // namespace headrace::job
