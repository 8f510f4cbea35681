#include "core/wire/settings.h"

#include "core/wire/frame.h"
#include "core/wire/kinds.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/settings.h"

namespace headrace::wire {
namespace {

// FNV-1a, as for the cluster's name.
std::uint64_t fnv(BytesView bytes) { return cluster_hash(bytes); }

Writer begin(Bytes& bytes, Kind kind, std::size_t fields) {
  Writer out(bytes);
  out.array(1 + fields).u64(number(kind));
  return out;
}

template <typename Put, typename T>
void put(Writer& out, const std::optional<T>& value, Put&& put_value) {
  if (value) {
    put_value(*value);
  } else {
    out.nil();
  }
}

void put_text(Writer& out, const std::optional<std::string_view>& value) {
  put(out, value, [&](std::string_view text) { out.text(text); });
}

void put_bin(Writer& out, const std::optional<BytesView>& value) {
  put(out, value, [&](BytesView bytes) { out.bin(bytes); });
}

std::string_view read_name(Reader& in) { return in.text(limits::kSettingNameBytes); }

std::optional<std::string_view> read_name_or_nil(Reader& in) {
  if (in.try_nil()) return {};
  return read_name(in);
}

std::optional<BytesView> read_value(Reader& in) {
  if (in.try_nil()) return {};
  return in.bin(limits::kSettingBytes);
}

void encode(Writer& out, const SettingEntry& entry) {
  out.array(4).text(entry.name).u64(entry.stamp.counter).id(entry.stamp.node).u64(entry.stamp.sum);
}

// Begins an array of `least` fields or more; gives how many to pass over at its end.
std::size_t open(Reader& in, std::size_t least) {
  const auto fields = in.array(32);
  if (fields < least) in.fail();
  return in.ok() ? fields - least : 0;
}

void close(Reader& in, std::size_t more) {
  for (; more > 0 && in.ok(); --more) in.skip();
}

SettingEntry read_entry(Reader& in) {
  const auto more = open(in, 4);
  SettingEntry entry;
  entry.name = read_name(in);
  entry.stamp.counter = in.u64();
  entry.stamp.node = in.id<NodeId>();
  entry.stamp.sum = static_cast<std::uint32_t>(in.u64(UINT32_MAX));
  close(in, more);
  return entry;
}

void put_records(Writer& out, const std::vector<SettingRecord>& records) {
  out.array(records.size());
  for (const auto& record : records) encode(out, record);
}

void read_records(Reader& in, std::vector<SettingRecord>& records) {
  const auto count = in.array(limits::kSettingEntries);
  for (std::size_t i = 0; i < count && in.ok(); ++i) decode(in, records.emplace_back());
}

}  // namespace

// Never 0 with a value: its lowest bit is set.
std::uint32_t setting_sum(const std::optional<BytesView>& value) {
  return value ? static_cast<std::uint32_t>(fnv(*value)) | 1 : 0;
}

// The bits of FNV-1a are mixed once more, since sums of them are compared.
std::uint64_t setting_hash(const SettingEntry& entry) {
  Bytes bytes;
  Writer out(bytes);
  encode(out, entry);
  auto hash = fnv(bytes);
  hash = (hash ^ hash >> 33) * 0xff51afd7ed558ccdULL;
  hash = (hash ^ hash >> 33) * 0xc4ceb9fe1a85ec53ULL;
  return hash ^ hash >> 33;
}

void encode(Writer& out, const SettingRecord& record) {
  out.array(4).text(record.name).u64(record.counter).id(record.node);
  put_bin(out, record.value);
}

bool decode(Reader& in, SettingRecord& record) {
  const auto more = open(in, 4);
  record.name = read_name(in);
  record.counter = in.u64();
  record.node = in.id<NodeId>();
  record.value = read_value(in);
  close(in, more);
  return in.ok();
}

void encode(Bytes& bytes, const SettingDigest& digest) {
  auto out = begin(bytes, Kind::kSettingDigest, 6);
  out.u64(digest.hash).u64(digest.floor).u64(digest.top).u64(digest.turn);
  out.boolean(digest.up_to_date).boolean(digest.written_off);
}

bool decode(Reader& in, SettingDigest& digest) {
  digest.hash = in.u64();
  digest.floor = in.u64();
  digest.top = in.u64();
  digest.turn = static_cast<std::uint8_t>(in.u64(kLastTurn));
  digest.up_to_date = in.boolean();
  digest.written_off = in.boolean();
  return in.ok();
}

void encode(Bytes& bytes, const SettingRange& range) {
  auto out = begin(bytes, Kind::kSettingRange, 6);
  out.u64(range.pass).u64(range.floor).text(range.after);
  put_text(out, range.upto);
  encode(out, range.self);
  out.array(range.entries.size());
  for (const auto& entry : range.entries) encode(out, entry);
}

bool decode(Reader& in, SettingRange& range) {
  range.pass = in.u64();
  range.floor = in.u64();
  range.after = read_name(in);
  range.upto = read_name_or_nil(in);
  decode(in, range.self);
  const auto count = in.array(limits::kSettingEntries);
  for (std::size_t i = 0; i < count && in.ok(); ++i) range.entries.push_back(read_entry(in));
  return in.ok();
}

void encode(Bytes& bytes, const SettingRecords& records) {
  auto out = begin(bytes, Kind::kSettingRecords, 3);
  out.u64(records.pass);
  put_text(out, records.upto);
  put_records(out, records.records);
}

bool decode(Reader& in, SettingRecords& records) {
  records.pass = in.u64();
  records.upto = read_name_or_nil(in);
  read_records(in, records.records);
  return in.ok();
}

void encode(Bytes& bytes, const SettingChanges& changes) {
  auto out = begin(bytes, Kind::kSettingChanges, 1);
  put_records(out, changes.records);
}

bool decode(Reader& in, SettingChanges& changes) {
  read_records(in, changes.records);
  return in.ok();
}

}  // namespace headrace::wire
