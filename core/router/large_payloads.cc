#include "core/router/large_payloads.h"

#include <algorithm>

#include "core/base/shares.h"
#include "core/base/timers/calls.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "headrace/limits/shares.h"

namespace headrace {
namespace {

constexpr std::size_t kBlobBytes = std::max(4 * limits::kJobPayloadBytes, wire::kMostBlobBytes);
constexpr std::size_t kBlobSources = 64;  // all together at most 64 times that: see add_piece
constexpr std::size_t kAllBlobBytes = 256 << 20;

}  // namespace

bool LargePayloads::has_room(const Bytes& source, std::string_view holder,
                             std::size_t bytes) const {
  Shares senders(kBlobSources, limits::kCredentialBlobSenders, "senders");
  Shares memory(kAllBlobBytes, limits::kCredentialBlobBytes, "bytes");
  std::size_t held = 0;
  for (const auto& [other, pieces] : blobs_) {
    held += pieces.blobs.held_bytes();
    memory.take(pieces.holder, pieces.blobs.held_bytes());
    if (other != source) senders.take(pieces.holder, 1);
  }
  return held + bytes <= kAllBlobBytes && senders.fits(holder, 1) && memory.fits(holder, bytes);
}

void LargePayloads::add_piece(MonoTime now, const Bytes& source, wire::Reader& in,
                              std::string_view holder) {
  wire::BlobPiece piece;
  if (!decode(in, piece)) return;
  if (piece.offset == 0) {
    std::erase_if(blobs_, [now](const auto& one) {
      return one.second.blobs.size() == 0 || one.second.piece_at + timers::kPiecesKept <= now;
    });
    if (!has_room(source, holder, piece.total)) return;  // lost: its sender tries again
  }
  auto at = blobs_.find(source);
  if (at == blobs_.end()) {
    if (piece.offset != 0) return;
    if (blobs_.size() >= kBlobSources) {  // the one that holds least to lose makes room
      auto least = blobs_.begin();
      for (auto other = blobs_.begin(); other != blobs_.end(); ++other) {
        if (other->second.blobs.held_bytes() < least->second.blobs.held_bytes()) least = other;
      }
      blobs_.erase(least);
    }
    at = blobs_.emplace(source, Pieces{wire::BlobAssembler(limits::kBlobs, kBlobBytes)}).first;
    at->second.holder = holder;
  }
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
