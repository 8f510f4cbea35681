// The calls with which owners recognize repeated and duplicate adds while jobs change their owner.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/call/action.h"
#include "headrace/bytes.h"
#include "headrace/ids.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

// Asks an owner whether it has the IDs or the unique keys of new jobs.
struct FindAdds {
  static constexpr Kind kKind{155};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kExchangeOutcomes;
  static constexpr std::size_t kMostJobs = 128;  // The longest keys fit into one message.
  using Answer = Bytes;                          // A Found.
  struct Question {
    std::optional<JobId> id{};
    std::string key{};           // See UniqueKeys::name_of().
    bool until_started = false;  // The new job has UniqueUntil::kStarted.

    void fields(auto& f) {
      f.id(id).text(key, limits::kTopicBytes + 1 + limits::kJobKeyBytes).flag(until_started);
    }
  };
  struct Match {
    bool has_id = false;
    std::uint32_t fingerprint = 0;  // Of the job with the ID, or 0 if its contents are erased.
    std::optional<JobId> key_holder{};

    void fields(auto& f) { f.flag(has_id).number(fingerprint).id(key_holder); }
  };
  struct Found {
    std::vector<Match> matches{};  // One for each question.
    // Only for a call without jobs: a job that may have come with a hand-over holds a unique key.
    bool has_inherited_keys = false;
    std::uint64_t spare_bytes = 0;  // Only for a call without jobs. See Store::spare_bytes().
    NodeId heir{};  // The target of the owner's last hand-over, which took keys along.
    std::uint64_t heir_version = 0;  // See PlacementTable::heir_version().

    std::size_t items() const { return matches.size(); }
    void fields(auto& f) {
      f.list(matches, kMostJobs).flag(has_inherited_keys).number(spare_bytes);
      f.id(heir).number(heir_version);
    }
  };
  NodeId at{};
  std::vector<Question> jobs{};

  NodeId addressee() const { return at; }
  std::size_t items() const { return jobs.size(); }
  void fields(auto& f) { f.id(at).list(jobs, kMostJobs); }
};

// Gives the successor of a retiring store the IDs of the jobs that do not move to the successor.
struct KeepIds {
  static constexpr Kind kKind{156};
  static constexpr Server kServer = Server::kOwner;
  static constexpr Action kAction = Action::kExchangeOutcomes;
  static constexpr bool kChanges = true;
  using Answer = Bytes;  // Empty.
  struct Entry {
    JobId id{};
    std::uint32_t fingerprint = 0;

    void fields(auto& f) { f.id(id).number(fingerprint); }
  };
  NodeId at{};
  std::vector<Entry> ids{};

  NodeId addressee() const { return at; }
  void fields(auto& f) { f.id(at).list(ids, limits::kParcelJobs); }
};

}  // namespace headrace::call
