// A cluster of registrations without a network: each node has its own, which its router knows at
// once, and the adverts of the others.
#pragma once

#include <catch2/catch.hpp>
#include <set>
#include <string>
#include <vector>

#include "core/event/event_router.h"
#include "core/event/registration/local_registrations.h"

namespace headrace::test {

inline NodeId node_id(std::size_t i) { return NodeId::from_halves(7, i + 1); }

class Cluster {
 public:
  explicit Cluster(std::size_t nodes) {
    for (std::size_t i = 0; i < nodes; ++i)
      nodes_.push_back({LocalRegistrations(), EventRouter(node_id(i))});
  }

  std::size_t size() const { return nodes_.size(); }
  LocalRegistrations& local(std::size_t node) { return nodes_[node].local; }
  EventRouter& router(std::size_t node) { return nodes_[node].router; }

  // `aside`: a plain subscription.
  RegistrationId add(std::size_t node, const std::string& pattern, bool sink, bool aside = false) {
    LocalRegistration registration{next_++, TopicPattern::parse(pattern).value(), sink || aside};
    registration.aside = aside;
    const auto id = registration.id;
    apply(node, local(node).add(std::move(registration)).value());
    return id;
  }
  void remove(std::size_t node, RegistrationId id) { apply(node, local(node).remove(id).value()); }

  // Lets every node hear every advert.
  void converge() {
    for (std::size_t node = 0; node < size(); ++node) {
      for (std::size_t i = 0; i < size(); ++i) {
        if (i != node) REQUIRE(router(node).set_advert(node_id(i), local(i).advert()));
      }
    }
  }

  // Who is offered an event that node `from` publishes, anywhere.
  std::set<RegistrationId> publish(std::size_t from, const std::string& topic) {
    const Route route = router(from).route(topic).value();
    std::set<RegistrationId> offered;
    const auto deliver = [&](std::size_t node) {
      const auto ids = local(node).offered(topic, route.depth).value();
      offered.insert(ids.begin(), ids.end());
    };
    if (route.local) deliver(from);
    for (const auto remote : route.remotes) {
      REQUIRE(remote != node_id(from));
      deliver(remote.low() - 1);
    }
    return offered;
  }

 private:
  void apply(std::size_t node, const LocalRegistrations::Changed& changed) {
    if (changed) REQUIRE(router(node).change_interest(node_id(node), *changed));
  }

  struct Node {
    LocalRegistrations local;
    EventRouter router;
  };
  std::vector<Node> nodes_;
  RegistrationId next_ = 1;
};

}  // namespace headrace::test
