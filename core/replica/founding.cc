#include "core/replica/founding.h"

#include <algorithm>

#include "core/base/random_id.h"
#include "core/replica/entry.h"
#include "core/replica/local_rows.h"
#include "core/store/meta.h"

namespace headrace::replica {
namespace {

constexpr std::size_t kRecoveredAtOnce = 4 << 20;

// Adds the local rows of a replica with an empty log. Its host is the first member and sole voter.
Result<Config> begin_log(Store& store, WriteBatch batch, Random& random, Config config) {
  Member& own = config.members.front();
  own.replica = random_id<ReplicaId>(random);
  own.voter = true;
  put_row(batch, BallotRow{.id = own.replica, .host = own.host});
  put_row(batch, BaseRow{});
  put_row(batch, AppliedRow{});
  put_row(batch, ConfigRow{config});
  return store.write(batch, true).map([&] { return config; });
}

// Applies the entries that directly follow the applied index. Adds an erase of every entry to
// `erases`, and returns the last Config that it has met.
Result<std::optional<Config>> apply_tail(Store& store, const Snapshot& found, WriteBatch& erases) {
  std::optional<Config> config;
  if (auto row = get_row<ConfigRow>(found)) config = std::move(row->config);
  // Without its applied index, a replica cannot tell which entries would undo later ones.
  Index next = get_row<AppliedRow>(found).value_or(AppliedRow{kHighestNumber}).index + 1;
  WriteBatch rows;
  const auto cursor = found.cursor();
  for (cursor->seek(entry_key(0)); cursor->valid(); cursor->next()) {
    erases.erase(cursor->key());
    if (cursor->key() != entry_key(next).view()) continue;
    const auto entry = Entry::open(Bytes(cursor->value()));
    if (!entry) continue;
    ++next;
    entry->apply(rows);
    if (auto changed = entry->config()) config = std::move(changed);
    if (rows.bytes() < kRecoveredAtOnce) continue;
    if (auto written = store.write(std::exchange(rows, {}), false); !written)
      return fail(written.error());
  }
  return cursor->status().and_then([&] { return store.write(rows, false); }).map([&] {
    return config;
  });
}

}  // namespace

Result<Config> found_set(Store& store, Random& random, const std::string& name,
                         std::vector<Member> hosts) {
  meta::AwaitedHosts awaited;
  for (Member& host : hosts) {
    host = {host.host, host.name};
    awaited.undeclared.insert(host.host);
  }
  WriteBatch batch;
  meta::set_awaited_hosts(batch, awaited);
  const auto set = random_id<NodeId>(random);
  return begin_log(store, std::move(batch), random,
                   {.set = set, .name = name, .generation = 1, .members = std::move(hosts)});
}

Result<Config> recover_set(Store& store, Random& random, const Member& host, WallTime now,
                           const std::optional<Config>& remembered) {
  const auto snapshot = store.snapshot();
  if (!snapshot) return fail(snapshot.error());
  // From here on, an interrupted recovery leaves a replica that does not open, and so cannot vote.
  WriteBatch batch;
  batch.erase(local_key(BallotRow::kName));
  if (auto written = store.write(std::exchange(batch, {}), true); !written)
    return fail(written.error());
  const auto found = apply_tail(store, **snapshot, batch);
  if (!found) return fail(found.error());
  const auto& last = found->has_value() ? *found : remembered;
  if (!last) return fail(Code::kStore, "the replica no longer tells which set it belongs to");

  // With the time in it, two recoveries at different hosts differ, and the later one wins.
  const auto millis = std::chrono::duration_cast<Millis>(now.time_since_epoch()).count();
  Config config{.set = last->set,
                .name = last->name,
                .generation = std::max(last->generation + 1, static_cast<std::uint64_t>(
                                                                 std::max<Millis::rep>(millis, 0))),
                .phase = Phase::kActive,
                .members = {host}};
  for (const Member& member : last->members) config.former.push_back(member.host);
  config.former.insert(config.former.end(), last->former.begin(), last->former.end());
  std::erase(config.former, host.host);
  config.former.resize(std::min(config.former.size(), limits::kReplicaHosts));
  return begin_log(store, std::move(batch), random, std::move(config));
}

}  // namespace headrace::replica
