// LargePayloads: puts together the payloads that arrive in pieces, ahead of the message that names
// them (core/wire/blob.h). A source is the ID of a node or the routing ID of a client.
//
// Owned by the CallRouter. One thread. A payload that exceeds the memory limits or the share of a
// limited credential is dropped, and its sender repeats it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/wire/blob.h"
#include "core/wire/job.h"
#include "headrace/time.h"

namespace headrace {

class Membership;

class LargePayloads final {
 public:
  // Reads a Blob message. Fails `in` if the message is malformed. For `holder`, see Shares.
  void add_piece(MonoTime now, const Bytes& source, wire::Reader& in, std::string_view holder = {});
  // Returns the payload once, or nothing if a piece was lost.
  std::optional<Bytes> take(const Bytes& source, const wire::PayloadRef& ref);
  void forget(const Bytes& source) { blobs_.erase(source); }
  // Whether a payload of `source` is incomplete, and a piece has arrived after `since`.
  bool is_arriving(const Bytes& source, MonoTime since) const;

  void invariants(const Membership& membership) const;

 private:
  struct Pieces {
    wire::BlobAssembler blobs;
    MonoTime piece_at{};  // When the last piece arrived.
    std::string holder{};
  };

  bool has_room(const Bytes& source, std::string_view holder, std::size_t bytes) const;

  std::map<Bytes, Pieces> blobs_;  // By source.
};

}  // namespace headrace
