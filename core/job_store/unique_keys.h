// UniqueKeys: which job holds each unique key of a topic. All are in memory, so that an add knows at once; those of
// stored jobs have rows, which come and go with their standings. One thread. Limit: limits::kUniqueBytes.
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
    StoreTime until = StoreTime::max();  // or until it is released
    std::string queue{};                 // that it asked for
  };
  using Holders = std::map<std::string, Holder>;

  explicit UniqueKeys(Journal& journal) : journal_(journal) {}
  Result<void> open(const Snapshot& snapshot);  // after the journal; kStore

  static std::string name_of(const std::string& topic, const std::string& key) {
    return topic + ' ' + key;
  }
  static std::string_view topic_of(std::string_view name) { return name.substr(0, name.find(' ')); }
  static std::size_t bytes_of(const std::string& name) { return name.size() + 200; }
  Result<void> has_room(std::size_t bytes) const;  // kFull

  const Holder* find(const std::string& name, const Now& now) const;
  void hold(Turn& turn, const Job& added);
  void hold(Turn& turn, std::string name, const Holder& holder);
  const Holders& all() const { return holders_; }
  std::size_t with_window() const { return by_time_.size(); }
  // Before its standing is written. False if it held none.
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
