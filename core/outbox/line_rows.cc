#include "core/outbox/line_rows.h"

#include "core/call/event_row.h"
#include "core/store/keys.h"
#include "core/store/quarantine.h"
#include "headrace/endian.h"
#include "headrace/limits/durable.h"

namespace headrace::outbox {
namespace {

using Part = LineName::Part;
constexpr std::size_t kPageBytes = 1 << 20;
constexpr std::size_t kNameAt = 18, kBehindName = 10;  // in a key
// The DEAD rows above kAdoptedRows.
constexpr auto kAdoptedPart = static_cast<Part>('e');

// Calls use(number, value) for the rows of one part, while it returns true.
Result<void> walk_part(const Snapshot& store, const LineName& line, Part part, Number first,
                       const std::function<bool(Number, BytesView)>& use) {
  return walk(store, line.prefix() + static_cast<char>(part), line.key(part, first),
              [&](BytesView rest, BytesView value) {
                if (rest.size() != sizeof(Number)) return true;
                const auto number = load_big_endian<Number>(rest.data());
                return number <= kLastNumber && use(number, value);
              });
}

std::optional<Chunk> read_chunk(Number last, BytesView sealed) {
  wire::Reader in(unsealed(sealed));
  Chunk chunk{0, last, Micros{in.u64(kLastNumber)}, Bytes(in.rest())};
  while (in.ok() && !in.at_end()) {
    chunk.starts.push_back(static_cast<std::uint32_t>(chunk.data.size() - in.rest().size()));
    if (in.bin(limits::kDurableRowBytes).size() < EventRow::kFixedBytes) return {};
  }
  if (!chunk.readable() || chunk.starts.size() > last) return {};
  chunk.first = last + 1 - chunk.starts.size();
  return chunk;
}

// Derives the head from the rows that exist. The counters restart at 0.
Result<void> rebuild_head(const Snapshot& store, FoundLine& line) {
  Head& head = line.head = {};
  line.rebuilt = true;
  std::optional<Number> first;
  for (const Part part : {Part::kLife, Part::kChunk, Part::kDead, Part::kSent}) {
    auto walked = walk_part(store, line.name, part, 1, [&](Number number, BytesView value) {
      head.tail = std::max(head.tail, number);
      if (part == Part::kChunk) {
        if (!first) first = read_chunk(number, value).value_or(Chunk{number}).first;
        head.bytes += value.size();
      } else if (part != Part::kLife) {
        ++(part == Part::kDead ? head.counts.dead : head.counts.kept);
        head.done = std::max(head.done, number);
      }
      return true;
    });
    if (!walked) return walked;
  }
  head.stream.acked = head.done = std::max(head.done, first ? *first - 1 : head.tail);
  return {};
}

// A head that release 0.3 has written lacks `adopted`, but still counts the rows as DEAD.
Result<void> find_adopted_rows(const Snapshot& store, FoundLine& line) {
  Head& head = line.head;
  const Number first = kAdoptedRows + std::min(head.stream.adopted, kLastNumber) + 1;
  return walk_part(store, line.name, kAdoptedPart, first, [&](Number number, BytesView) {
    head.stream.adopted = number - kAdoptedRows;
    if (line.rebuilt) ++head.counts.dead;
    return true;
  });
}

Result<void> read_line(const Snapshot& store, FoundLine& line, WriteBatch& mend) {
  const LineName& name = line.name;
  const auto head = store.get(name.key(Part::kHead));
  if (!head) return fail(head.error());
  if (!*head || !call::from_bytes(unsealed(**head), line.head) ||
      line.head.stream.acked > line.head.done) {
    if (*head)
      quarantine(mend, name.key(Part::kHead), **head,
                 "the delivery state of a destination is damaged");
    if (auto rebuilt = rebuild_head(store, line); !rebuilt) return rebuilt;
  }
  if (auto found = find_adopted_rows(store, line); !found) return found;
  for (const Part part : {Part::kChunk, Part::kDead, Part::kSent}) {
    const auto last = part == Part::kChunk ? line.head.tail : line.head.done;
    auto swept = walk_part(store, name, part, last + 1, [&](Number number, BytesView) {
      mend.erase(name.key(part, number));
      return true;
    });
    if (!swept) return swept;
  }
  return walk_part(store, name, Part::kLife, 1, [&](Number first, BytesView value) {
    wire::Reader in(unsealed(value));
    if (const auto epoch = in.u64(); in.ok() && first <= line.head.tail) {
      line.lives[first] = epoch;
    } else {
      quarantine(mend, name.key(Part::kLife, first), value, "the epoch of a stream is damaged");
    }
    return true;
  });
}

}  // namespace

Bytes LineName::prefix() const {
  Bytes bytes{static_cast<char>(keys::Space::kLine), static_cast<char>(kind)};
  bytes.reserve(kNameAt + name.size() + kBehindName);
  bytes.append(node.raw()).append(name).push_back('\0');
  return bytes;
}

Bytes LineName::key(Part part, Number number) const {
  if (part == Part::kDead && number > kAdoptedRows) part = kAdoptedPart;
  Bytes bytes = prefix();
  bytes.append(1 + sizeof number, static_cast<char>(part));
  store_big_endian(&bytes[bytes.size() - sizeof number], number);
  return bytes;
}

BytesView unsealed(BytesView sealed) {
  const auto opened = record::open(sealed);
  return opened && opened->version == kRowVersion ? opened->body : BytesView{};
}

Result<void> walk(const Snapshot& store, BytesView prefix, BytesView from,
                  const std::function<bool(BytesView, BytesView)>& use) {
  const auto at = store.cursor();
  at->seek(from);
  while (at->valid() && at->key().starts_with(prefix) &&
         use(at->key().substr(prefix.size()), at->value())) {
    at->next();
  }
  return at->status();
}

BytesView Chunk::row(Number number) const {
  return wire::Reader(BytesView(data).substr(starts[number - first])).bin(data.size());
}

void Chunk::put(WriteBatch& batch, const LineName& line) const {
  Bytes body;
  wire::Writer(body).i64(stamp.count()).raw(data);
  record::put(batch, line.key(Part::kChunk, last), kRowVersion, body);
}

Result<std::vector<Chunk>> read_chunks(const Snapshot& store, const LineName& line, Number first,
                                       Number last, std::size_t bytes) {
  std::vector<Chunk> chunks;
  std::size_t read = 0;
  const auto walked = walk_part(store, line, Part::kChunk, first, [&](Number end, BytesView value) {
    if (end > last) return false;
    auto chunk = read_chunk(end, value);
    if (chunk && chunk->first > first) chunks.push_back({first, chunk->first - 1});
    chunks.push_back(chunk ? std::move(*chunk) : Chunk{first, end, {}, {}, {}, Bytes(value)});
    first = end + 1;
    read += value.size();
    return first <= last && read < bytes;
  });
  if (!walked) return fail(walked.error());
  if (chunks.empty()) chunks.push_back({first, last});
  return chunks;
}

Result<Page> read_page(const Snapshot& store, const LineName& line, RowState state, Number after,
                       Number last) {
  Page page;
  if (after >= last) return page;
  if (state == RowState::kPending) {
    const auto chunks = read_chunks(store, line, after + 1, last, kPageBytes);
    if (!chunks) return fail(chunks.error());
    for (const Chunk& chunk : *chunks) {
      for (auto n = std::max(chunk.first, after + 1); chunk.readable() && n <= chunk.last; ++n)
        page.rows.push_back({.number = n, .row = Bytes(chunk.row(n))});
    }
    if (chunks->back().last < last) page.next = chunks->back().last;
    return page;
  }
  std::size_t read = 0;
  const auto take = [&](Number number, BytesView value) {
    if (number > last) return false;
    ArchivedRow& one = page.rows.emplace_back(ArchivedRow{number});
    if (!call::from_bytes(unsealed(value), one) || one.row.size() < EventRow::kFixedBytes)
      one = {.number = number, .row = Bytes(value), .damaged = true};
    read += value.size();
    if (read >= kPageBytes) page.next = number;
    return page.next == 0;
  };
  auto walked = walk_part(store, line, shelf_of(state), after + 1, take);
  if (walked && state == RowState::kDead && page.next == 0 && last > kAdoptedRows)
    walked = walk_part(store, line, kAdoptedPart, after + 1, take);
  return walked.map([&] { return std::move(page); });
}

Result<std::vector<FoundLine>> find_lines(const Snapshot& store, WriteBatch& mend) {
  std::vector<FoundLine> lines;
  const auto at = store.cursor();
  at->seek(keys::space(keys::Space::kLine));
  while (at->valid() && keys::in_space(at->key(), keys::Space::kLine)) {
    const auto key = at->key();
    const auto end = key.find('\0', kNameAt);
    if (end == BytesView::npos || end + kBehindName != key.size() ||
        key[end + 1] < static_cast<char>(Part::kHead) ||
        key[end + 1] > static_cast<char>(Part::kSent)) {
      at->next();  // The key belongs to no part that is read here.
      continue;
    }
    FoundLine& line = lines.emplace_back();
    line.name = {LineName::Kind{key[1]}, NodeId::from_raw(key.substr(2, kNameAt - 2)),
                 std::string(key.substr(kNameAt, end - kNameAt))};
    if (auto read = read_line(store, line, mend); !read) return fail(read.error());
    at->seek(line.name.prefix() + '\xff');
  }
  return at->status().map([&] { return std::move(lines); });
}

}  // namespace headrace::outbox
