#include "core/context/node_context.h"

#include "core/context/owner_name.h"

namespace headrace {
namespace {

MembershipOptions membership_options(const PeerConfig& config) {
  MembershipOptions options;
  options.id = config.id;
  options.incarnation = config.incarnation;
  options.about.name = config.name;
  options.about.control_endpoint = config.control_endpoint;
  options.about.data_endpoint = config.data_endpoint;
  options.about.hosts = config.hosts;
  options.about.loopback = config.loopback;
  options.about.tags = config.tags;
  options.about.has_store = config.has_store;
  options.about.reopened = config.reopened;
  options.about.is_service = config.is_service;
  options.seeds = config.seeds;
  if (!config.has_store && !is_node_name(config.owner)) options.owner = config.owner;
  options.remembered = config.remembered;
  options.leaf_key = config.leaf_key;
  return options;
}

}  // namespace

NodeContext::NodeContext(PeerConfig given, EventPort& port)
    : config(std::move(given)),
      events(port),
      random(config.seed),
      membership(membership_options(config), random),
      declared(config.id, config.declared) {}

bool NodeContext::is_live(const NodeId& node) const {
  const auto* member = membership.find(node);
  return member != nullptr && member->live();
}

}  // namespace headrace
