// UniqueKeys: the job that holds each unique key of a topic. All keys are in memory, up to
// limits::kUniqueBytes, so an add needs no read. The keys of stored jobs also have rows, which are
// written and erased with the jobs' standings. One thread.
#pragma once

#include <map>
#include <set>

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
  };
  using Holders = std::map<std::string, Holder>;

  explicit UniqueKeys(Journal& journal) : journal_(journal) {}
  Result<void> open(const Snapshot& snapshot);  // Call after the journal. Fails with kStore.

  static std::string name_of(const std::string& topic, const std::string& key) {
    return topic + ' ' + key;
  }
  static std::string_view topic_of(std::string_view name) { return name.substr(0, name.find(' ')); }
  static std::size_t bytes_of(const std::string& name) { return name.size() + 200; }
  Result<void> has_room(std::size_t bytes) const;  // Fails with kFull.

  const Holder* find(const std::string& name, const Now& now) const;
  // Whether the holder's own run has added the job with these parameters, which then gets the key.
  static bool passes_on(const Holder& holder, BytesView params);
  void hold(Turn& turn, const Job& added);
  void hold(Turn& turn, std::string name, const Holder& holder);
  const Holders& all() const { return holders_; }
  std::size_t with_window() const { return by_time_.size(); }
  // Call before the job's standing is written. Returns false if the job held no key.
  bool release(const Job& job);
  // Another owner has the key now. Does nothing if the key has a different holder.
  void forget(const std::string& name, const JobId& holder);
  void forget_old(const Now& now);

 private:
  void enter(std::string name, const Holder& holder);
  void erase(Holders::iterator at);

  Journal& journal_;
  Holders holders_;
  std::map<std::pair<StoreTime, std::uint64_t>, Holders::iterator> by_time_;
  std::size_t bytes_ = 0;
};

}  // namespace headrace::job
