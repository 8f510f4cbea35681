// Admission: decides which connections a node's ROUTERs accept, and identifies each frame's sender.
//
// libzmq holds a new connection until its ZAP handler has answered, and attaches the answer's
// User-Id to every frame of that connection. The peer cannot change that id.
// - At a secure listener the id is the peer's key, which must be in the KeyTable.
// - At a plain listener, a ZAP request does not say which connection it is for. So the id lists all
//   connections that wait for an answer, each by its descriptor and with its user. A frame names
//   its descriptor. Looking the user up at the first frame would fail, because descriptors are
//   reused.
//
// user_id() runs on the acceptor's thread, and origin_of() on the Transport's. Nothing blocks.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "transport/certificates/key_table.h"
#include "transport/listening/connections.h"
#include "transport/news.h"
#include "transport/security.h"

namespace headrace::transport {

class Admission final {
 public:
  // All arguments must outlive this object.
  Admission(const Security& security, KeyTable& keys, Connections& connections, News& news)
      : security_(security), keys_(keys), connections_(connections), news_(news) {}

  // Returns the User-Id for a ZAP request, or nothing to refuse. `key` is the CURVE key, if any.
  std::optional<std::string> user_id(wire::Lane lane, BytesView key);
  // Returns nothing if the frame must be dropped and its connection closed.
  std::optional<Origin> origin_of(std::string_view user_id, std::string_view fd);

 private:
  std::string list_users(wire::Lane lane);

  const Security& security_;
  KeyTable& keys_;
  Connections& connections_;
  News& news_;
};

}  // namespace headrace::transport
