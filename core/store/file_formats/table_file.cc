#include "core/store/file_formats/table_file.h"

#include <algorithm>
#include <fstream>

#include "core/store/file_formats/coding.h"

namespace headrace {
namespace {

constexpr std::size_t kFooter = 48;
constexpr std::uint64_t kTableMagic = 0xdb4775248b80fb57;
constexpr std::size_t kTrailer = 5;  // After a block: compression u8, checksum u32.
constexpr std::size_t kKeyTail = 8;  // put u8, sequence u56

struct Extent {
  std::uint64_t offset = 0, size = 0;
};

// Empty unless the block and its trailer are within the file.
std::optional<Extent> read_extent(coding::Reader in, std::uint64_t file) {
  const Extent at{in.number(), in.number()};
  if (!in.ok() || std::max(at.offset, at.size) > file) return {};
  if (at.offset + at.size + kTrailer > file) return {};
  return at;
}

std::optional<Extent> index_extent(BytesView footer, std::uint64_t file) {
  if (coding::little_endian(footer.substr(kFooter - 8)) != kTableMagic) return {};
  coding::Reader in(footer);
  in.number();  // the extent of a block that is empty in our tables
  in.number();
  return read_extent(in, file);
}

// Appends the block's entries to `changes`. Returns false if the block is malformed.
bool read_block(BytesView block, std::vector<RowChange>& changes) {
  if (block.size() < 4) return false;
  const auto tail = 4 + 4 * coding::little_endian(block.substr(block.size() - 4));
  if (tail > block.size()) return false;
  Bytes key;
  for (coding::Reader in(block.substr(0, block.size() - tail)); in.more();) {
    const auto shared = in.number(), own = in.number(), size = in.number();
    if (shared > key.size()) return false;
    key.erase(shared).append(in.raw(own));
    const auto value = in.raw(size);
    if (!in.ok() || key.size() < kKeyTail) return false;
    const auto end = key.size() - kKeyTail;
    changes.push_back({key.substr(0, end), coding::little_endian(BytesView(key).substr(end + 1)),
                       key[end] != 0, value});
  }
  return true;
}

// Empty if the block is damaged.
BytesView checked_block(BytesView file, std::optional<Extent> at) {
  if (!at) return {};
  const auto rest = file.substr(at->offset);
  const bool good = coding::Checksum(rest.substr(0, at->size + 1)).heads(rest.substr(at->size + 1));
  return good && rest[at->size] == 0 ? rest.substr(0, at->size) : BytesView{};
}

// A block ends where a matching checksum follows. An empty block follows the blocks of rows.
TableContents read_without_index(BytesView file) {
  TableContents table;
  table.indexed = false;
  std::size_t begin = 0;
  coding::Checksum sum;
  for (std::size_t at = 0; at + kTrailer <= file.size(); ++at) {
    sum.add(file[at]);
    if (file[at] != 0 || !sum.heads(file.substr(at + 1))) continue;
    const auto before = table.changes.size();
    if (!read_block(file.substr(begin, at - begin), table.changes)) break;
    if (table.changes.size() == before) return table;
    begin = at + kTrailer;
    at = begin - 1;
    sum = coding::Checksum();
  }
  table.holes.push_back(
      {begin, file.size() - begin, table.changes.empty() ? "" : table.changes.back().key, ""});
  return table;
}

}  // namespace

TableContents read_table(BytesView file) {
  if (file.size() < kFooter) return read_without_index(file);
  std::vector<RowChange> index;
  const auto place = index_extent(file.substr(file.size() - kFooter), file.size());
  if (!read_block(checked_block(file, place), index)) return read_without_index(file);
  TableContents table;
  Bytes from;
  for (auto& entry : index) {
    const auto at = read_extent(coding::Reader(entry.value), file.size());
    if (!at) return read_without_index(file);
    if (!read_block(checked_block(file, at), table.changes)) {
      auto& holes = table.holes;
      if (holes.empty() || holes.back().offset + holes.back().bytes != at->offset) {
        holes.push_back({at->offset, 0, from, ""});
      }
      holes.back().bytes += at->size + kTrailer;
      holes.back().to = entry.key;
    }
    from = std::move(entry.key);
  }
  return table;
}

std::optional<Bytes> key_near(const DatabaseFile& table, std::uint64_t offset) {
  std::ifstream in(table.path, std::ios::binary);
  if (!in || table.size < kFooter) return {};
  const auto read = [&](const Extent& at) {
    Bytes bytes(at.size, '\0');
    in.seekg(static_cast<std::streamoff>(at.offset));
    in.read(bytes.data(), static_cast<std::streamsize>(at.size));
    return bytes;
  };
  const auto place = index_extent(read({table.size - kFooter, kFooter}), table.size);
  const auto index = read(place.value_or(Extent{}));
  std::vector<RowChange> blocks, rows;
  if (!read_block(index, blocks)) return {};
  Extent near;
  for (const auto& block : blocks) {
    const auto at = read_extent(coding::Reader(block.value), table.size);
    if (at && at->offset <= offset) near = *at;
  }
  if (!read_block(read(near), rows) || rows.empty()) return {};
  return rows.back().key;  // a large row ends its block
}

}  // namespace headrace
