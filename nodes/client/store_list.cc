#include "nodes/client/store_list.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "core/base/pinned_address.h"
#include "core/wire/frame.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"
#include "nodes/client/default_node.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/storage/data_directory.h"
#include "nodes/threads/clock.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/private_file.h"
#include "transport/address.h"

namespace headrace::client {
namespace {

constexpr std::size_t kStoreFileBytes = 1 << 20;

}  // namespace

std::vector<std::string> pinned_stores(std::vector<Member> members, const std::string& seeds) {
  const auto named = transport::split_addresses(seeds);
  std::ranges::stable_partition(members, [](const Member& one) { return one.state == "alive"; });
  std::vector<std::string> stores;
  for (const Member& one : members) {
    if (one.has_store && std::ranges::count(named, one.endpoint) == 0 &&
        stores.size() < limits::kRememberedStores)
      stores.push_back(PinnedAddress{one.id, one.endpoint}.text());
  }
  return stores;
}

// Machines may share a home folder, and a seed such as 127.0.0.1 is another node on each of them.
std::filesystem::path StoreList::file(bool for_this_machine) const {
  auto key = transport::split_addresses(seeds_);
  std::ranges::sort(key);
  key.insert(key.end(), {cluster_, for_this_machine ? short_machine_name() : ""});
  return runtime::state_folder() / "headrace-stores" /
         std::to_string(wire::cluster_hash(join_endpoints(key)));
}

// A missing or damaged file counts as empty.
std::vector<std::string> StoreList::load() {
  seed_ = {.on_this_machine = runtime::is_visible(file(true))};
  auto opened = runtime::PrivateFile::open(file(seed_.on_this_machine), O_RDONLY);
  const Bytes bytes = opened ? opened->read(kStoreFileBytes).value_or("") : "";
  wire::Reader in(bytes);
  auto stores = transport::split_addresses(in.text(kStoreFileBytes));
  seed_.host = in.text(limits::kTagsBytes);
  if (!seed_.on_this_machine) seed_.host = short_machine_name();
  for (auto left = in.array(2 * limits::kTags) / 2; left > 0 && in.ok(); --left) {
    const std::string key(in.text(limits::kTagsBytes));
    seed_.tags[key] = in.text(limits::kTagsBytes);
  }
  std::erase_if(stores, [&](const std::string& one) {
    return !in.ok() || PinnedAddress::split(one).node.is_zero();
  });
  return stores;
}

void StoreList::save(const Node& leaf) {
  const auto stores = pinned_stores(leaf.members(), seeds_);
  Bytes bytes;
  wire::Writer out(bytes);
  out.text(join_endpoints(stores)).text(seed_.host).array(2 * seed_.tags.size());
  for (const auto& [key, value] : seed_.tags) out.text(key).text(value);
  if (std::exchange(saved_, bytes) == bytes) return;
  const auto path = file(seed_.on_this_machine);
  if (std::error_code ignored; stores.empty()) {
    std::filesystem::remove(path, ignored);
  } else if (runtime::make_private_folder(path.parent_path())) {
    static_cast<void>(runtime::replace_private_file(path, bytes));
  }
}

// The user has named the seeds, so a seed that answers decides which cluster the worker serves.
Result<NodeOptions> StoreList::join(NodeOptions options) {
  std::string endpoint = seeds_ = given_;
  if (auto good = choose_default_node(endpoint, options); !good) return fail(good.error());
  seeds_ = address_text(endpoint);
  const auto own = runtime::find_credential(options.credential);
  knows_other_store_ = seeds_ == kDefaultEndpoint && own && own->credential &&
                       !advice_for_default_address(*own->credential).empty();
  const auto began = runtime::mono_now();
  auto named = ask_how_to_join(endpoint, options, [this](FollowedNode& node) { seed_ = node; });
  time_to_reach_ = std::chrono::ceil<Millis>(runtime::mono_now() - began);
  if (named || named.error().code != Code::kUnreachable) return named;
  const auto stores = load();
  for (std::span rest(stores); !rest.empty();) {
    const auto some = rest.first(std::min(rest.size(), limits::kClientEndpoints));
    rest = rest.subspan(some.size());
    auto found = ask_how_to_join(join_endpoints(some), options, [this](FollowedNode& node) {
      node.host = seed_.host;
      node.tags = seed_.tags;
    });
    if (!found || !found->leaf) continue;
    for (const auto& one : transport::split_addresses(seeds_ + ',' + join_endpoints(stores))) {
      if (std::ranges::count(found->join, one) == 0) found->join.push_back(one);
    }
    return found;
  }
  return named;
}

}  // namespace headrace::client
