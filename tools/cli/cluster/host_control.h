// What `headrace host` does to a cluster, without any printing. See docs/operations/hosts.md.
// Every function blocks, and fails as the calls of a Client do.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/call/host_calls.h"
#include "headrace/client.h"

namespace headrace::cli {

// The members, and the leaves of all stores that answer.
Result<std::vector<Member>> members_and_leaves(const Client& client);

// The live members of the host, other than the node that has the host's name.
std::vector<Member> workers_of(const std::vector<Member>& members, const std::string& host);

// Makes all owners stop giving jobs to the host's nodes. kNotFound: no such host is known.
Result<void> drain_host(Client& client, const std::string& host);

struct HostLoad {
  std::uint64_t jobs = 0;  // The jobs that the host's nodes run or hold.
  // The host's nodes that did not answer, and the owners that have not confirmed the drain or may
  // not know all leaves yet.
  std::vector<std::string> awaited{};
  std::vector<Member> leaves{};  // The host's leaves that may be running.

  bool idle() const { return jobs == 0 && awaited.empty(); }
};
// The work that a drained host still has. A caller that waits passes the previous result as
// `earlier`, so that a leaf still counts after its store has gone offline.
Result<HostLoad> load_of_host(Client& client, const std::string& host,
                              const HostLoad& earlier = {});

struct Resumed {
  bool was_drained = false;
  std::size_t pauses = 0;  // The pauses of workers that were lifted.
};
// kNotFound: the host is neither known nor drained.
Result<Resumed> resume_host(Client& client, const std::string& host);

// The absolute path of the daemon's data directory, on the daemon's machine.
Result<std::filesystem::path> data_directory_of(const Client& daemon);

// Makes the daemon hand its jobs over to the successor node `heir` and exit. Returns the daemon's last
// report. An empty `drain` means the daemon's own drain time.
Result<call::ViewDaemon::View> retire_daemon(Client& daemon, const std::string& heir,
                                             std::optional<Millis> drain);
// The last step of retire_daemon(). Calls `ask` until the retirement of the daemon `name` has ended.
Result<call::ViewDaemon::View> await_retirement(
    const std::string& name, const std::function<Result<call::ViewDaemon::View>()>& ask);

// What the cluster loses if it forgets an offline owner.
struct HostLosses {
  OwnerInfo owner{};
  std::vector<std::string> home_of{};  // The cluster queues whose home is this owner.
  std::uint64_t durable_events = 0;    // Those that wait for the owner at the queried node.
};
// `name` is a name or an ID. kNotFound: no owner matches. kInUse: the owner is online. kInvalid:
// several owners match.
Result<HostLosses> losses_of_host(Client& client, const std::string& name);

// Removes the owner from the cluster's records. kInUse: the owner is online.
Result<void> forget_host(Client& client, const OwnerInfo& owner);

}  // namespace headrace::cli
