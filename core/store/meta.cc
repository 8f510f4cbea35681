#include "core/store/meta.h"

#include <algorithm>

#include "core/base/reason.h"
#include "core/store/keys.h"
#include "core/store/record.h"

namespace headrace::meta {

namespace {

constexpr std::string_view kFormat = "format";
constexpr std::string_view kIncarnation = "incarnation";
constexpr std::string_view kCommits = "commits";
constexpr std::string_view kIdentity = "identity";
constexpr std::string_view kGivenName = "name";
constexpr std::string_view kPeers = "peers";
constexpr std::string_view kPlace = "place";
constexpr std::string_view kGeneration = "generation";
constexpr std::string_view kHighestGeneration = "generation-seen";
constexpr std::string_view kRetired = "retired";
constexpr std::string_view kUsedSet = "used-set";
constexpr std::string_view kAwaitedHosts = "awaited-hosts";
constexpr std::string_view kSettingsForgotten = "settings-forgotten";

constexpr std::uint8_t kRecordVersion = 1;

tl::unexpected<Error> unreadable(std::string_view name, const std::string& why) {
  return fail(Code::kStore, Reason::kDamaged, "the stored " + std::string(name) + " cannot be read: " + why);
}

Result<std::optional<Bytes>> get(const Snapshot& snapshot, std::string_view name) {
  auto sealed = snapshot.get(keys::meta(name));
  if (!sealed || !*sealed) return sealed;
  const auto opened = record::open(**sealed);
  if (!opened) return unreadable(name, opened.error().message);
  if (opened->version != kRecordVersion) {
    return unreadable(name, "record version " + std::to_string(opened->version) + " is unknown");
  }
  return Bytes(opened->body);
}

void put(WriteBatch& batch, std::string_view name, BytesView body) {
  record::put(batch, keys::meta(name), kRecordVersion, body);
}

Result<std::optional<std::uint64_t>> get_number(const Snapshot& snapshot, std::string_view name) {
  const auto body = get(snapshot, name);
  if (!body) return fail(body.error());
  if (!*body) return std::nullopt;
  if ((*body)->size() != 8) return unreadable(name, "it is not a number of 8 bytes");
  std::uint64_t number = 0;
  for (const char byte : **body) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

void put_number(WriteBatch& batch, std::string_view name, std::uint64_t number) {
  Bytes body;
  for (unsigned i = 0; i < 8; ++i) body.push_back(static_cast<char>(number >> (56 - 8 * i)));
  put(batch, name, body);
}

Result<Bytes> get_or_empty(const Snapshot& snapshot, std::string_view name) {
  auto body = get(snapshot, name);
  if (!body) return fail(body.error());
  return std::move(*body).value_or(Bytes{});
}

}  // namespace

Result<std::optional<std::uint64_t>> format_version(const Snapshot& snapshot) {
  return get_number(snapshot, kFormat);
}
void set_format_version(WriteBatch& batch, std::uint64_t version) {
  put_number(batch, kFormat, version);
}

void touch(WriteBatch& batch) { batch.erase(keys::meta("touch")); }

Result<Incarnation> last_incarnation(const Snapshot& snapshot) {
  const auto number = get_number(snapshot, kIncarnation);
  if (!number) return fail(number.error());
  return number->value_or(0);
}
void set_last_incarnation(WriteBatch& batch, Incarnation incarnation) {
  put_number(batch, kIncarnation, incarnation);
}
Incarnation next_incarnation(Incarnation last, WallTime now) {
  const auto millis = std::chrono::duration_cast<Millis>(now.time_since_epoch()).count();
  return std::max(last + 1, static_cast<Incarnation>(std::max<Millis::rep>(millis, 0)));
}

Result<std::uint64_t> commits(const Snapshot& snapshot) {
  const auto number = get_number(snapshot, kCommits);
  if (!number) return fail(number.error());
  return number->value_or(0);
}
void set_commits(WriteBatch& batch, std::uint64_t number) { put_number(batch, kCommits, number); }

Result<Bytes> identity(const Snapshot& snapshot) { return get_or_empty(snapshot, kIdentity); }
void set_identity(WriteBatch& batch, BytesView identity) { put(batch, kIdentity, identity); }
Result<Bytes> given_name(const Snapshot& snapshot) { return get_or_empty(snapshot, kGivenName); }
void set_given_name(WriteBatch& batch, BytesView name) { put(batch, kGivenName, name); }
Result<Bytes> peers(const Snapshot& snapshot) { return get_or_empty(snapshot, kPeers); }
void set_peers(WriteBatch& batch, BytesView peers) { put(batch, kPeers, peers); }
Result<Bytes> place(const Snapshot& snapshot) { return get_or_empty(snapshot, kPlace); }
void set_place(WriteBatch& batch, BytesView place) { put(batch, kPlace, place); }
Result<Bytes> retired(const Snapshot& snapshot) { return get_or_empty(snapshot, kRetired); }
void set_retired(WriteBatch& batch, BytesView heir) { put(batch, kRetired, heir); }
Result<Bytes> used_set(const Snapshot& snapshot) { return get_or_empty(snapshot, kUsedSet); }
void set_used_set(WriteBatch& batch, BytesView set) { put(batch, kUsedSet, set); }

Result<AwaitedHosts> awaited_hosts(const Snapshot& snapshot) {
  constexpr std::size_t kEntryBytes = 1 + sizeof(NodeId);
  const auto body = get_or_empty(snapshot, kAwaitedHosts);
  if (!body) return fail(body.error());
  if (body->size() % kEntryBytes != 0) return unreadable(kAwaitedHosts, "it has a wrong length");
  AwaitedHosts hosts;
  for (BytesView rest = *body; !rest.empty(); rest.remove_prefix(kEntryBytes)) {
    (rest.front() == 0 ? hosts.undeclared : hosts.given_up)
        .insert(NodeId::from_raw(rest.substr(1, sizeof(NodeId))));
  }
  return hosts;
}
void set_awaited_hosts(WriteBatch& batch, const AwaitedHosts& hosts) {
  Bytes body;
  for (const NodeId& host : hosts.undeclared) body.append(1, '\0').append(host.raw());
  for (const NodeId& host : hosts.given_up) body.append(1, '\1').append(host.raw());
  body.empty() ? batch.erase(keys::meta(kAwaitedHosts)) : put(batch, kAwaitedHosts, body);
}

bool has_moved(const Snapshot& snapshot, BytesView now, bool moved) {
  if (now.empty()) return false;
  const auto before = place(snapshot);
  return !before || (before->empty() ? moved : *before != now);
}

Result<Generation> generation(const Snapshot& snapshot) {
  const auto own = get_number(snapshot, kGeneration);
  if (!own) return fail(own.error());
  const auto highest = get_number(snapshot, kHighestGeneration);
  if (!highest) return fail(highest.error());
  return Generation{own->value_or(0), std::max(own->value_or(0), highest->value_or(0))};
}
void set_generation(WriteBatch& batch, const Generation& generation) {
  put_number(batch, kGeneration, generation.own);
  put_number(batch, kHighestGeneration, generation.highest);
}

Result<std::uint64_t> settings_forgotten(const Snapshot& snapshot) {
  const auto number = get_number(snapshot, kSettingsForgotten);
  if (!number) return fail(number.error());
  return number->value_or(0);
}
void set_settings_forgotten(WriteBatch& batch, std::uint64_t counter) {
  put_number(batch, kSettingsForgotten, counter);
}

}  // namespace headrace::meta
