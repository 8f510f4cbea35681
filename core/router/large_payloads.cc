#include "core/router/large_payloads.h"

#include <algorithm>

#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"

namespace headrace {
namespace {

constexpr std::size_t kBlobBytes =
    std::max(4 * limits::kJobPayloadBytes, limits::kEventPayloadBytes);
constexpr std::size_t kBlobSources = 64;  // all together at most 64 times that: see add_piece
constexpr std::size_t kAllBlobBytes = 256 << 20;

}  // namespace

void LargePayloads::add_piece(MonoTime now, const Bytes& source, wire::Reader& in) {
  wire::BlobPiece piece;
  if (!decode(in, piece)) return;
  auto at = blobs_.find(source);
  if (at == blobs_.end()) {
    if (blobs_.size() >= kBlobSources) {  // the one that holds least to lose makes room
      auto least = blobs_.begin();
      for (auto other = blobs_.begin(); other != blobs_.end(); ++other) {
        if (other->second.blobs.held_bytes() < least->second.blobs.held_bytes()) least = other;
      }
      blobs_.erase(least);
    }
    at = blobs_.emplace(source, Pieces{wire::BlobAssembler(limits::kBlobs, kBlobBytes)}).first;
  }
  std::size_t held = 0;
  for (const auto& [other, pieces] : blobs_) held += pieces.blobs.held_bytes();
  if (piece.offset == 0 && held + piece.total > kAllBlobBytes)
    return;  // lost: its sender tries again
  at->second.blobs.add(piece);
  at->second.piece_at = now;
}

std::optional<Bytes> LargePayloads::take(const Bytes& source, const wire::PayloadRef& ref) {
  if (ref.blob == 0) return Bytes(ref.inlined);
  const auto at = blobs_.find(source);
  if (at == blobs_.end()) return {};
  auto whole = at->second.blobs.take(ref.blob);
  if (at->second.blobs.held_bytes() == 0) blobs_.erase(at);
  return whole;
}

bool LargePayloads::is_arriving(const Bytes& source, MonoTime since) const {
  const auto at = blobs_.find(source);
  return at != blobs_.end() && at->second.piece_at > since;
}

}  // namespace headrace
