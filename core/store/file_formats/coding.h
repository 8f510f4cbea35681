// Numbers and checksums as LevelDB writes them into its files. Pure functions of any bytes.
#pragma once

#include <array>
#include <cstdint>

#include "headrace/bytes.h"

namespace headrace::coding {

inline std::uint64_t little_endian(BytesView bytes) {
  std::uint64_t number = 0;
  for (std::size_t i = bytes.size(); i-- > 0;) {
    number = number << 8 | static_cast<unsigned char>(bytes[i]);
  }
  return number;
}

// CRC-32C, masked, since a file may hold checksums of its own.
class Checksum final {
 public:
  explicit Checksum(BytesView bytes = {}) {
    for (const char byte : bytes) add(byte);
  }
  void add(char byte) {
    sum_ = sum_ >> 8 ^ kTable[(sum_ ^ static_cast<unsigned char>(byte)) & 0xFF];
  }
  // Whether `stored` begins with this checksum.
  bool heads(BytesView stored) const {
    return (~sum_ >> 15 | ~sum_ << 17) + 0xA282EAD8U == little_endian(stored.substr(0, 4));
  }

 private:
  static constexpr auto kTable = [] {
    std::array<std::uint32_t, 256> table{};
    for (std::uint32_t byte = 0; byte < table.size(); ++byte) {
      std::uint32_t sum = byte;
      for (int bit = 0; bit < 8; ++bit) sum = sum >> 1 ^ ((sum & 1) != 0 ? 0x82F63B78U : 0U);
      table[byte] = sum;
    }
    return table;
  }();

  std::uint32_t sum_ = ~0U;
};

// Reads varints and strings. The first malformed value makes ok() false permanently.
class Reader final {
 public:
  explicit Reader(BytesView left) : left_(left) {}

  std::uint64_t number() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64 && !left_.empty(); shift += 7) {
      const auto byte = static_cast<unsigned char>(left_.front());
      left_.remove_prefix(1);
      value |= static_cast<std::uint64_t>(byte & 0x7F) << shift;
      if (byte < 0x80) return value;
    }
    ok_ = false;
    return 0;
  }
  BytesView raw(std::uint64_t size) {
    if (size > left_.size()) ok_ = false;
    const auto bytes = left_.substr(0, size);
    left_.remove_prefix(bytes.size());
    return bytes;
  }
  BytesView text() { return raw(number()); }
  void skip_text() { text(); }
  void fail() { ok_ = false; }
  bool more() const { return ok_ && !left_.empty(); }
  bool ok() const { return ok_; }

 private:
  BytesView left_;
  bool ok_ = true;
};

}  // namespace headrace::coding
