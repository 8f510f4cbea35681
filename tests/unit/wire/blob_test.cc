#include "core/wire/blob.h"

#include <catch2/catch.hpp>

#include "headrace/limits/messages.h"

using namespace headrace;
using wire::BlobAssembler;
using wire::BlobPiece;

namespace {

bool taken(const BlobPiece& piece) {
  Bytes message;
  encode(message, piece);
  wire::Reader in(message);
  in.array(5);
  in.u64();
  BlobPiece read;
  return decode(in, read) && read.blob == piece.blob && read.offset == piece.offset &&
         read.total == piece.total && read.bytes == piece.bytes;
}

}  // namespace

TEST_CASE("pieces of several blobs take turns") {
  BlobAssembler blobs(4, 100);
  blobs.add({1, 0, 6, "abc"});
  blobs.add({2, 0, 4, "12"});
  blobs.add({1, 3, 6, "def"});
  CHECK(blobs.held_bytes() == 10);
  CHECK(blobs.take(1) == "abcdef");
  blobs.add({2, 2, 4, "34"});
  CHECK(blobs.take(2) == "1234");
  CHECK_FALSE(blobs.take(2));
  CHECK(blobs.held_bytes() == 0);
}

TEST_CASE("a blob that lost a piece is never whole, unless it starts over") {
  BlobAssembler blobs(4, 100);
  blobs.add({1, 0, 6, "ab"});
  blobs.add({1, 4, 6, "ef"});
  CHECK_FALSE(blobs.take(1));
  blobs.add({2, 2, 4, "34"});
  CHECK_FALSE(blobs.take(2));
  blobs.add({3, 0, 4, "12"});
  blobs.add({3, 0, 4, "12"});
  blobs.add({3, 2, 4, "34"});
  CHECK(blobs.take(3) == "1234");
}

TEST_CASE("the blob that waited longest for a piece makes room, or the largest when told") {
  BlobAssembler blobs(3, 100);
  blobs.add({1, 0, 50, "a"});
  blobs.add({2, 0, 10, "a"});
  blobs.add({3, 0, 20, "a"});
  blobs.add({1, 1, 50, "b"});
  blobs.add({4, 0, 10, "a"});  // too many: 2 goes
  CHECK(blobs.held_bytes() == 80);
  blobs.add({5, 0, 40, "a"});  // too large: 3, which frees enough
  CHECK(blobs.held_bytes() == 100);
  blobs.drop_largest();
  CHECK(blobs.held_bytes() == 50);
  CHECK(blobs.size() == 2);
  blobs.add({6, 0, 101, "a"});
  CHECK(blobs.size() == 2);
  blobs.clear();
  CHECK(blobs.held_bytes() == 0);
}

TEST_CASE("a piece has its limits") {
  const Bytes piece(limits::kChunkBytes + 1, 'x');
  const auto most = kMostBlobBytes;
  const auto chunk = BytesView(piece).substr(1);
  CHECK(taken({1, most - chunk.size(), most, chunk}));
  CHECK_FALSE(taken({1, 0, most + 1, chunk}));
  CHECK_FALSE(taken({1, 0, most, piece}));
  CHECK_FALSE(taken({1, 1, chunk.size(), chunk}));
  CHECK_FALSE(taken({0, 0, 1, "x"}));
  CHECK_FALSE(taken({1, 0, 1, ""}));
}
