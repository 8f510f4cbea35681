#include "core/store/keys.h"

#include <cstring>

#include "core/base/check.h"

namespace headrace::keys {

namespace {

std::optional<std::uint64_t> parse_u64(BytesView key, Space space) {
  KeyReader reader(key, space);
  const auto number = reader.u64();
  return reader.done() ? std::optional(number) : std::nullopt;
}

}  // namespace

Key& Key::raw(BytesView bytes) {
  HEADRACE_CHECK(bytes.size() <= kCapacity - size_);
  if (!bytes.empty()) std::memcpy(bytes_.data() + size_, bytes.data(), bytes.size());
  size_ += bytes.size();
  return *this;
}

Key& Key::number(std::uint64_t value, unsigned width) {
  HEADRACE_CHECK(width <= kCapacity - size_);
  for (unsigned left = width; left > 0; --left) {
    bytes_[size_++] = static_cast<char>(value >> (8 * (left - 1)));
  }
  return *this;
}

KeyReader::KeyReader(BytesView key, Space space) : left_(key) {
  if (u8() != static_cast<std::uint8_t>(space)) ok_ = false;
}

BytesView KeyReader::raw(std::size_t size) {
  if (!ok_ || left_.size() < size) {
    ok_ = false;
    return {};
  }
  const auto bytes = left_.substr(0, size);
  left_.remove_prefix(size);
  return bytes;
}

std::uint64_t KeyReader::number(unsigned width) {
  std::uint64_t value = 0;
  for (const char byte : raw(width)) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

Bytes setting(std::string_view name) {
  Bytes key(1, static_cast<char>(Space::kSetting));
  return key.append(name);
}

std::optional<std::string_view> parse_setting(BytesView key) {
  if (key.size() < 2 || !in_space(key, Space::kSetting)) return std::nullopt;
  return key.substr(1);
}

std::optional<std::uint32_t> parse_lane(BytesView key) {
  KeyReader reader(key, Space::kLane);
  const auto number = reader.u32();
  return reader.done() ? std::optional(number) : std::nullopt;
}

std::optional<std::uint64_t> parse_view(BytesView key) { return parse_u64(key, Space::kView); }
std::optional<std::uint64_t> parse_contents(BytesView key) { return parse_u64(key, Space::kContents); }
std::optional<std::uint64_t> parse_registration(BytesView key) {
  return parse_u64(key, Space::kRegistration);
}

std::optional<Standings> parse_standings(BytesView key) {
  KeyReader reader(key, Space::kStandings);
  const Standings at{reader.u64(), ~reader.u64()};
  return reader.done() ? std::optional(at) : std::nullopt;
}

}  // namespace headrace::keys
