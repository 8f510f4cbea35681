// StoreList: the stores that a leaf worker knows besides its seeds. A file keeps the list for the
// next start. docs/reference/network.md has the rules.
//
// One thread at a time. join() and save() block on the disk.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "nodes/client/follow_node.h"

namespace headrace::client {

// The pinned addresses of the stores among `members`, live stores first. Leaves out the stores at
// `seeds`, which is a comma-separated list of endpoints.
std::vector<std::string> pinned_stores(std::vector<Member> members, const std::string& seeds);

class StoreList final {
 public:
  // `cluster` is the name that the worker's options demand, or empty.
  StoreList(std::string seeds, std::string cluster)
      : given_(std::move(seeds)), seeds_(given_), cluster_(std::move(cluster)) {}

  // join() replaces kUnnamedEndpoint by the endpoints that it stands for.
  const std::string& seeds() const { return seeds_; }
  // Like options_to_join(). If no seed answers, a leaf asks the stores in the file.
  Result<NodeOptions> join(NodeOptions options);
  // Whether the last join() has used the default address, and its error names the right store.
  bool knows_other_store() const { return knows_other_store_; }
  // What the last join() took. That shows how slow the link is, and a node needs more connections.
  Millis time_to_reach() const { return time_to_reach_; }
  // Call this after join(). Writes only a changed list, and ignores a folder that is not writable.
  void save(const Node& leaf);

 private:
  std::filesystem::path file(bool for_this_machine) const;
  std::vector<std::string> load();

  const std::string given_;
  std::string seeds_;
  const std::string cluster_;
  FollowedNode seed_;  // The file keeps its host and tags, which the worker takes.
  Bytes saved_;
  Millis time_to_reach_{};
  bool knows_other_store_ = false;
};

}  // namespace headrace::client
