// The addresses and the state of a node according to membership, for messages that name the node.
#pragma once

#include <functional>
#include <string>

#include "headrace/ids.h"

namespace headrace::job {

struct Contact {
  std::string name{};
  std::string endpoint{};
  std::string data_endpoint{};
  bool loopback = false;       // The node listens only on a loopback address.
  bool suspect = false;        // Other members get no answer from the node either.
  bool leaf = false;           // The node has dialled this store, and has no endpoints.
  bool is_connecting = false;  // The handshake of the data lane is crossing a long link.
};

using FindContact = std::function<Contact(const NodeId& node)>;

}  // namespace headrace::job
