// PlaceList: the numbers of the jobs that wait in one lane, in their order.
//
// The list is delta-encoded and run-length encoded. Jobs that were added consecutively or in strict
// rotation take no memory. A job takes one byte with ten mixed topics, and three with 100,000. An
// operation costs O(1), or O(log n) for a job that comes back.
#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "core/base/rare.h"

namespace headrace::job {

// A job's position in its queue: its own number, or after a delay the newest number at that time.
struct Place {
  std::uint64_t place = 0;  // Below 2^62. Not below `job`, unless the job was put back.
  std::uint64_t job = 0;
  auto operator<=>(const Place&) const = default;
};

inline Place ahead_of_all(std::uint64_t job) { return {0, job}; }

class PackedPlaces final {
  struct Position {
    std::size_t run = 0;       // The offset of the run in bytes_.
    std::uint64_t passed = 0;  // The jobs of that run that come before this position.
    std::uint64_t place = 0;   // The place of the previous job.
  };

 public:
  // Iterates over the list. Any change of the list invalidates the Walk.
  class Walk final {
   public:
    explicit Walk(const PackedPlaces& list)
        : list_(&list), back_(list.odd_->back.begin()), at_(list.front_), left_(list.size_) {}
    bool more() const { return left_ > 0; }
    Place next();

   private:
    const PackedPlaces* list_;
    std::set<Place>::const_iterator back_;
    Position at_;
    std::uint64_t left_;
  };

  void push(const Place& last);  // Its place must not be below that of the previous push.
  void push_new(std::uint64_t first, std::uint64_t count);  // New jobs with consecutive numbers.
  void put_back(const Place& taken);
  Place front() const { return Walk(*this).next(); }
  Place pop();
  // The job must be in the list. It is marked as removed, and the list is repacked once the marks
  // take more memory than the list itself.
  void remove(std::uint64_t job);
  // These two move jobs between lists. Unless the jobs leave at the front and arrive at the end,
  // each call rewrites the list, so pass many jobs at once. All `jobs` must be in the list.
  std::vector<Place> extract(std::set<std::uint64_t> jobs);
  void merge(std::vector<Place> places);  // Each job goes to the position of its place.

  std::uint64_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  std::size_t packed_bytes() const { return bytes_.capacity(); }
  std::size_t removal_marks() const { return odd_->removed.size(); }

 private:
  struct Run {
    std::uint64_t step = 0;  // The difference between consecutive places.
    std::uint64_t count = 1;
    std::uint64_t behind = 0;  // place - job
  };
  Run read(std::size_t& at) const;
  void write(const Run& run);
  Place pass(Position& at) const;

  void append(const Place& first, std::uint64_t step, std::uint64_t count);
  void append(Run run);

  Place take_first();
  void repack(std::vector<Place>* dropped = nullptr);
  void merge_packed(std::span<const Place> places);
  void unmark(std::uint64_t job);

  // The exceptions to the packed order: jobs that were put back, and jobs that were removed.
  struct Odd {
    std::set<Place> back;
    std::set<std::uint64_t> removed;  // Never contains the first job.
  };
  Rare<Odd> odd_;
  std::vector<std::uint8_t> bytes_;
  Position front_;
  std::size_t last_run_ = 0;
  std::uint64_t last_place_ = 0;
  std::uint64_t size_ = 0;
};

// Has the functions of PackedPlaces. Most ordering keys have only one job, so a list is packed only
// when it needs more than one place.
class PlaceList final {
 public:
  class Walk final {
   public:
    explicit Walk(const PlaceList& list) : only_(list.only_), packed_(*list.packed_) {}
    bool more() const { return only_ != Place{} || packed_.more(); }
    Place next() { return only_ != Place{} ? std::exchange(only_, {}) : packed_.next(); }

   private:
    Place only_;
    PackedPlaces::Walk packed_;
  };

  void push_new(std::uint64_t first, std::uint64_t count) { pack().push_new(first, count); }
  void push(const Place& last) {
    if (packed_ || !empty()) return pack().push(last);
    only_ = last;
  }
  void put_back(const Place& taken) { pack().put_back(taken); }
  Place front() const { return packed_ ? packed_->front() : only_; }
  Place pop() { return only_ != Place{} ? std::exchange(only_, {}) : pack().pop(); }
  void remove(std::uint64_t job) { pack().remove(job); }
  std::vector<Place> extract(std::set<std::uint64_t> jobs) {
    return pack().extract(std::move(jobs));
  }
  void merge(std::vector<Place> places) { pack().merge(std::move(places)); }

  std::uint64_t size() const { return packed_ ? packed_->size() : std::uint64_t{only_ != Place{}}; }
  bool empty() const { return size() == 0; }
  std::size_t packed_bytes() const { return packed_->packed_bytes(); }
  std::size_t removal_marks() const { return packed_->removal_marks(); }

 private:
  PackedPlaces& pack() {
    if (only_ != Place{}) packed_.edit().push(std::exchange(only_, {}));
    return packed_.edit();
  }

  Place only_;  // Zero if the list is empty or packed.
  Rare<PackedPlaces> packed_;
};

}  // namespace headrace::job
