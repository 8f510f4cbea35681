#include "headrace/array_form.h"

#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>

#include "core/base/utf8.h"
#include "core/value/value_codec.h"
#include "headrace/json.h"

namespace headrace::packing {
namespace {

// The fields of an array take about 40 bytes, so a smaller array gains little from another form.
constexpr std::size_t kLargeArrayBytes = 256;
constexpr std::size_t kArrayAlignment = 64;
constexpr std::size_t kShownArrayBytes = 80;
constexpr char kNativeOrder = std::endian::native == std::endian::little ? '<' : '>';

std::size_t aligned_offset(std::size_t offset) {
  return (offset + kArrayAlignment - 1) / kArrayAlignment * kArrayAlignment;
}

Value shape_value(const ArrayShape& shape) { return Value::Array(shape.begin(), shape.end()); }

// Returns nothing if the product overflows.
std::optional<std::size_t> product_of(const ArrayShape& shape, std::size_t factor) {
  if (std::ranges::count(shape, 0U) > 0) return 0;
  for (const std::size_t length : shape) {
    if (__builtin_mul_overflow(factor, length, &factor)) return {};
  }
  return factor;
}

// Tells an array from a dict for a Python reader without an annotation, and names what was sent.
constexpr const char* kArrayMarker = "$array";

const ParamSet* fields_of_array(const Value& value) {
  const auto* map = value.get_if<ParamSet>();
  const bool has_fields = map != nullptr && map->size() == (map->contains(kArrayMarker) ? 4 : 3) &&
                          map->contains("dtype") && map->contains("shape") &&
                          (map->contains("data") || map->contains("offset"));
  return has_fields ? map : nullptr;
}

bool parse_dtype(const Value& dtype, StoredArray& array) {
  const auto text = dtype.as_text().value_or("");
  if (text.size() != 3 || std::string_view("<>|").find(text[0]) == std::string_view::npos)
    return false;
  const std::string_view sizes = text[1] == 'b'                     ? "1"
                                 : text[1] == 'f'                   ? "248"
                                 : text[1] == 'i' || text[1] == 'u' ? "1248"
                                                                    : "";
  if (sizes.find(text[2]) == std::string_view::npos) return false;
  array.type = {text[1], static_cast<std::size_t>(text[2] - '0')};
  array.is_swapped = array.type.size > 1 && text[0] != '|' && text[0] != kNativeOrder;
  return true;
}

bool parse_shape(const Value& lengths, ArrayShape& shape) {
  const auto* items = lengths.get_if<Value::Array>();
  if (items == nullptr) return false;
  return std::ranges::all_of(*items, [&](const Value& item) {
    return item.as<std::size_t>()
        .map([&](std::size_t length) { shape.push_back(length); })
        .has_value();
  });
}

template <typename T>
T load_element(const std::array<char, 8>& bytes) {
  T value{};
  std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

double from_half(std::uint16_t bits) {
  const int exponent = (bits >> 10) & 0x1f, fraction = bits & 0x3ff;
  double magnitude = std::ldexp(exponent == 0 ? 2 * fraction : 0x400 + fraction, exponent - 25);
  if (exponent == 0x1f) magnitude = fraction == 0 ? HUGE_VAL : std::nan("");
  return (bits & 0x8000) != 0 ? -magnitude : magnitude;
}

template <typename Signed>
Value load_integer(const std::array<char, 8>& bytes, bool is_signed) {
  if (is_signed) return load_element<Signed>(bytes);
  return load_element<std::make_unsigned_t<Signed>>(bytes);
}

}  // namespace

std::size_t count_elements(const ArrayShape& shape) {
  if (const auto count = product_of(shape, 1)) return *count;
  throw BadResult(Error{Code::kInvalid, "the shape " + to_json(shape_value(shape)) +
                                            " has more elements than memory can hold"});
}

void check_element_count(const ArrayShape& shape, std::size_t count) {
  if (count_elements(shape) == count) return;
  throw BadResult(Error{Code::kInvalid, "the shape " + to_json(shape_value(shape)) + " needs " +
                                            std::to_string(count_elements(shape)) +
                                            " elements, but got " + std::to_string(count)});
}

// --- Reading

Value StoredArray::element(std::size_t index) const {
  std::array<char, 8> bytes{};
  const BytesView stored = data.substr(index * type.size, type.size);
  std::ranges::copy(stored, bytes.begin());
  if (is_swapped) std::ranges::reverse(std::span(bytes).first(type.size));
  if (type.kind == 'b') return bytes[0] != 0;
  const bool is_float = type.kind == 'f', is_signed = type.kind == 'i';
  switch (type.size) {
    case 1: return load_integer<std::int8_t>(bytes, is_signed);
    case 2:
      return is_float ? from_half(load_element<std::uint16_t>(bytes))
                      : load_integer<std::int16_t>(bytes, is_signed);
    case 4:
      return is_float ? load_element<float>(bytes) : load_integer<std::int32_t>(bytes, is_signed);
    default:
      return is_float ? load_element<double>(bytes) : load_integer<std::int64_t>(bytes, is_signed);
  }
}

bool is_array_form(const Value& value) { return fields_of_array(value) != nullptr; }

Result<StoredArray> read_array(const Value& value, const Path& path) {
  const ParamSet* fields = fields_of_array(value);
  if (fields == nullptr)
    return path.error("expected array, found " + std::string(value.type_name()));
  const Value &dtype = *fields->lookup("dtype"), &shape = *fields->lookup("shape");
  StoredArray array;
  if (!parse_dtype(dtype, array)) {
    return path.error("expected an array of bools, integers or floats, found the dtype " +
                      printable(to_json(dtype), kShownArrayBytes));
  }
  const auto bytes =
      parse_shape(shape, array.shape) ? product_of(array.shape, array.type.size) : std::nullopt;
  if (!bytes) return path.error("invalid shape " + printable(to_json(shape), kShownArrayBytes));
  if (const Value* data = fields->lookup("data")) {
    const auto inside = path["data"].check(data->as_bytes());
    if (!inside) return fail(inside.error());
    array.data = *inside;
  } else if (path.payload == nullptr) {
    return path.error("the array is in the event's payload, so read the event with a Channel");
  } else {
    const auto offset = path["offset"].check(fields->lookup("offset")->as<std::size_t>());
    if (!offset) return fail(offset.error());
    const BytesView payload = path.payload->bytes();
    array.data = payload.substr(std::min(*offset, payload.size()), *bytes);
    array.is_in_payload = true;
  }
  if (array.data.size() == *bytes) return array;
  return path.error("expected " + std::to_string(*bytes) + " bytes of data, found " +
                    std::to_string(array.data.size()));
}

Result<StoredArray> read_vector(const Value& value, const Path& path) {
  if (const auto* blob = value.get_if<Blob>())
    return StoredArray{.shape = {blob->data.size()}, .data = blob->data};
  auto array = read_array(value, path);
  if (!array || array->shape.size() == 1) return array;
  return path.error("expected one dimension, found an array of the shape " +
                    printable(to_json(shape_value(array->shape)), kShownArrayBytes) +
                    "; read it as a headrace::NdArray");
}

Result<void> restore_arrays(Value& value, const Path& path) {
  if (auto* items = value.get_if<Value::Array>()) {
    for (std::size_t index = 0; index != items->size(); ++index) {
      if (auto done = restore_arrays((*items)[index], path[index]); !done) return done;
    }
  }
  const auto* map = value.get_if<ParamSet>();
  if (map == nullptr) return {};
  if (is_array_form(value) && map->contains(kArrayMarker) && map->contains("offset")) {
    const auto array = read_array(value, path);
    if (!array) return fail(array.error());
    ParamSet whole = *map;
    whole.set("data", Blob{Bytes(array->data)}).erase("offset");
    value = std::move(whole);
    return {};
  }
  std::vector<Param> params(map->begin(), map->end());
  for (auto& [name, item] : params) {
    if (auto done = restore_arrays(item, path[name]); !done) return done;
  }
  value = ParamSet(std::move(params));
  return {};
}

// --- Writing

std::size_t PayloadArrays::add(BytesView data) {
  const std::size_t offset = aligned_offset(size_);
  arrays_.push_back(data);
  size_ = offset + data.size();
  return offset;
}

std::optional<BytesView> PayloadArrays::in_place() const {
  if (arrays_.size() > 1) return {};
  return arrays_.empty() ? BytesView() : arrays_.front();
}

void PayloadArrays::copy_to(char* payload) const {
  std::size_t end = 0;
  for (const BytesView array : arrays_) {
    const std::size_t offset = aligned_offset(end);
    std::memset(payload + end, 0, offset - end);  // A loan holds an earlier event's bytes.
    std::memcpy(payload + offset, array.data(), array.size());
    end = offset + array.size();
  }
}

Bytes PayloadArrays::joined() const {
  Bytes payload(size_, '\0');
  copy_to(payload.data());
  return payload;
}

Value Writer::array(ElementType type, const ArrayShape& shape, BytesView data, const char* origin) {
  const std::string dtype{type.size == 1 ? '|' : kNativeOrder, type.kind,
                          static_cast<char>('0' + type.size)};
  ParamSet fields{{kArrayMarker, origin}};
  const bool is_in_payload = payload_ != nullptr && data.size() >= kLargeArrayBytes;
  if (!is_in_payload) fields.set("data", Blob{Bytes(data)});
  fields.set("dtype", dtype);
  if (is_in_payload) fields.set("offset", payload_->add(data));
  fields.set("shape", shape_value(shape));
  return fields;
}

std::optional<Value> Writer::vector(ElementType type, BytesView data) {
  if (limit_ == SIZE_MAX || data.size() < kLargeArrayBytes) return {};
  const std::size_t count = data.size() / type.size;
  if (is_compact_) return array(type, {count}, data, "list");
  constexpr std::size_t kNumberBytes = 9;
  most_bytes_ += count * kNumberBytes;
  least_bytes_ += count * (type.kind == 'f' ? kNumberBytes : 1);
  if (count > limits::kValueElements) least_bytes_ += limit_;
  // This attempt has failed, so building the list would only waste time.
  if (least_bytes_ > limit_) return Value();
  return {};
}

// Reverses restore_arrays(), so that a program can publish what it has received.
Value Writer::untyped(const Value& value) {
  if (payload_ == nullptr) return value;
  if (const auto* items = value.get_if<Value::Array>()) return untyped(*items);
  const auto* map = value.get_if<ParamSet>();
  if (map == nullptr) return value;
  const bool is_marked = is_array_form(value) && map->contains(kArrayMarker);
  const auto* data =
      is_marked && map->contains("data") ? map->lookup("data")->get_if<Blob>() : nullptr;
  if (data == nullptr || data->data.size() < kLargeArrayBytes) return untyped(*map);
  return {{kArrayMarker, *map->lookup(kArrayMarker)},
          {"dtype", *map->lookup("dtype")},
          {"offset", payload_->add(data->data)},
          {"shape", *map->lookup("shape")}};
}

Value Writer::untyped(const Value::Array& items) {
  Value::Array written;
  written.reserve(items.size());
  for (const Value& item : items) written.push_back(untyped(item));
  return written;
}

Value Writer::untyped(const ParamSet& map) {
  if (payload_ == nullptr) return map;
  std::vector<Param> written;
  for (const auto& [name, item] : map) written.push_back({name, untyped(item)});
  return ParamSet(std::move(written));
}

// Only a payload has more room for bytes.
Value Writer::blob(const Blob& blob) {
  const std::size_t size = blob.data.size();
  if (payload_ == nullptr || size < kLargeArrayBytes) return blob;
  if (is_compact_) return array({}, {size}, blob.data, "bytes");
  most_bytes_ += size;
  least_bytes_ += size;
  return least_bytes_ > limit_ ? Value() : Value(blob);
}

template <typename T>
bool Writer::begin_if_too_large(const T& written) {
  if (least_bytes_ <= limit_) {
    // A compact attempt could save little, so the value is not worth an encoding to measure it.
    if (most_bytes_ < limit_ / 16 || encode(Value(written), limit_)) return false;
  }
  if (payload_ != nullptr) *payload_ = {};
  return is_compact_ = true;
}

bool Writer::begin_compact_attempt(const Value& written) { return begin_if_too_large(written); }
bool Writer::begin_compact_attempt(const ParamSet& written) { return begin_if_too_large(written); }

}  // namespace headrace::packing
