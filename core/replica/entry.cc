#include "core/replica/entry.h"

#include "core/store/keys.h"
#include "core/store/record.h"

namespace headrace::replica {
namespace {

constexpr std::uint8_t kEntryVersion = 1;
enum class Content : std::uint8_t { kRows, kConfig };

// Reads the term and the kind of content, which follows.
struct EntryReader {
  explicit EntryReader(BytesView sealed)
      : in(sealed.substr(record::kHeadBytes)),
        term(in.u64(kHighestNumber)),
        content(static_cast<Content>(in.u64(static_cast<std::uint64_t>(Content::kConfig)))) {}

  // Appends the rows to `batch`, if there is one.
  void read_rows(WriteBatch* batch) {
    while (in.ok() && !in.at_end()) {
      const BytesView key = in.bin(INT32_MAX);
      if (keys::in_space(key, keys::Space::kReplica)) in.fail();
      if (in.try_nil()) {
        if (batch != nullptr) batch->erase(key);
      } else if (const BytesView value = in.bin(INT32_MAX); batch != nullptr) {
        batch->put(key, value);
      }
    }
  }

  wire::Reader in;
  Term term;
  Content content;
};

}  // namespace

Entry::Entry(Term term, const WriteBatch& rows) {
  Bytes body;
  body.reserve(rows.bytes() + 2 * sizeof(Term));
  wire::Writer out(body);
  out.u64(term).u64(static_cast<std::uint64_t>(Content::kRows));
  rows.each([&](BytesView key, BytesView value) { out.bin(key).bin(value); },
            [&](BytesView key) { out.bin(key).nil(); });
  sealed_ = std::make_shared<const Bytes>(record::seal(kEntryVersion, body));
}

Entry::Entry(Term term, Config config) {
  Bytes body;
  wire::Writer(body).u64(term).u64(static_cast<std::uint64_t>(Content::kConfig));
  call::Put::whole(body, config);
  sealed_ = std::make_shared<const Bytes>(record::seal(kEntryVersion, body));
}

std::optional<Entry> Entry::open(Bytes sealed) {
  const auto opened = record::open(sealed);
  if (!opened || opened->version != kEntryVersion) return {};
  EntryReader reader(sealed);
  if (reader.content == Content::kRows) {
    reader.read_rows(nullptr);
  } else if (Config config; !call::from_bytes(reader.in.rest(), config) || config.voters() == 0) {
    return {};
  }
  if (!reader.in.ok()) return {};
  Entry entry;
  entry.sealed_ = std::make_shared<const Bytes>(std::move(sealed));
  return entry;
}

Term Entry::term() const { return EntryReader(*sealed_).term; }

std::optional<Config> Entry::config() const {
  const EntryReader reader(*sealed_);
  Config config;
  if (reader.content != Content::kConfig || !call::from_bytes(reader.in.rest(), config)) return {};
  return config;
}

void Entry::apply(WriteBatch& batch) const {
  EntryReader reader(*sealed_);
  if (reader.content == Content::kRows) reader.read_rows(&batch);
}

}  // namespace headrace::replica
