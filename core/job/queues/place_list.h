// PlaceList: the jobs that wait in one lane, in their order, by their numbers alone.
//
// Kept as differences, and equal ones as runs: jobs that were added in a row or in turns take no memory, those
// of ten topics mixed a byte each, of 100,000 topics three. O(1) a job, O(log n) for one that comes back.
#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <vector>

#include "core/base/rare.h"

namespace headrace::job {

// Where a job stands among all: at its number, or, once it has been delayed, at that of the newest job then.
struct Place {
  std::uint64_t place = 0;  // not below `job`, unless it is put back; below 2^62
  std::uint64_t job = 0;
  auto operator<=>(const Place&) const = default;
};

inline Place ahead_of_all(std::uint64_t job) { return {0, job}; }

class PlaceList final {
  struct Position {
    std::size_t run = 0;       // where it begins in bytes_
    std::uint64_t passed = 0;  // of that run
    std::uint64_t place = 0;   // the one before
  };

 public:
  // Looks ahead; ends with any change of the list.
  class Walk final {
   public:
    explicit Walk(const PlaceList& list)
        : list_(&list), back_(list.odd_->back.begin()), at_(list.front_), left_(list.size_) {}
    bool more() const { return left_ > 0; }
    Place next();

   private:
    const PlaceList* list_;
    std::set<Place>::const_iterator back_;
    Position at_;
    std::uint64_t left_;
  };

  void push(const Place& last);  // at no lower place than the one before
  void put_back(const Place& taken);
  Place front() const { return Walk(*this).next(); }
  Place pop();
  // The job must be in the list. It is marked as removed, and the list is packed anew once the
  // marks take more memory than the list itself.
  void remove(std::uint64_t job);

  std::uint64_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  std::size_t packed_bytes() const { return bytes_.capacity(); }
  std::size_t removal_marks() const { return odd_->removed.size(); }

 private:
  struct Run {
    std::uint64_t step = 0;  // from place to place
    std::uint64_t count = 1;
    std::uint64_t behind = 0;  // place - job
  };
  Run read(std::size_t& at) const;
  void write(const Run& run);
  Place pass(Position& at) const;

  void append(const Place& first, std::uint64_t step, std::uint64_t count);
  void append(Run run);

  Place take_first();
  void repack();
  void unmark(std::uint64_t job);

  struct Odd {
    std::set<Place> back;
    std::set<std::uint64_t> removed;  // never the first
  };
  Rare<Odd> odd_;
  std::vector<std::uint8_t> bytes_;
  Position front_;
  std::size_t last_run_ = 0;
  std::uint64_t last_place_ = 0;
  std::uint64_t size_ = 0;
};

}  // namespace headrace::job
