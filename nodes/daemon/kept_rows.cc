#include "nodes/daemon/kept_rows.h"

#include <algorithm>

#include "core/store/keys.h"
#include "core/store/record.h"

namespace headrace::daemon {
namespace {

constexpr std::uint8_t kVersion = 1;

Result<wire::Reader> open(BytesView value) {
  const auto opened = record::open(value);
  if (!opened) return fail(opened.error());
  if (opened->version != kVersion) {
    return fail(Code::kStore,
                "unknown format version " + std::to_string(opened->version) + "; use a newer Headrace");
  }
  return wire::Reader(opened->body);
}

Result<void> read_row(std::uint64_t number, BytesView value, KeptRows& kept) {
  auto in = open(value);
  if (!in) return fail(in.error());
  KeptRow row{number};
  const auto fields = in->array(32);
  if (number == 0) {
    if (fields >= 1) kept.last_number = in->u64();
  } else {
    if (fields < 2) in->fail();
    row.request = in->id<wire::RequestId>();
    wire::read(*in, row.text);
  }
  if (!in->ok()) return fail(Code::kStore, "it is malformed");
  if (number == 0) return {};
  kept.last_number = std::max(kept.last_number, number);
  kept.rows.push_back(std::move(row));
  return {};
}

}  // namespace

KeptRows read_rows(const Snapshot& store, const Log& note) {
  KeptRows kept;
  const auto cursor = store.cursor();
  for (cursor->seek(keys::space(keys::Space::kRegistration));
       cursor->valid() && keys::in_space(cursor->key(), keys::Space::kRegistration);
       cursor->next()) {
    const auto number = keys::parse_registration(cursor->key());
    if (!number) continue;
    if (const auto read = read_row(*number, cursor->value(), kept); !read) {
      note(LogCode::warning("daemon.registration_unreadable"),
           "registration " + std::to_string(*number) +
           " in the store cannot be read and is skipped: " + read.error().message);
    }
  }
  if (const auto status = cursor->status(); !status) {
    note(LogCode::warning("daemon.registration_unreadable"),
         "not all registrations could be read: " + status.error().message);
  }
  return kept;
}

void put_row(WriteBatch& batch, const KeptRow& row) {
  Bytes body;
  wire::Writer out(body);
  out.array(2).id(row.request);
  wire::put(out, row.text);
  record::put(batch, keys::registration(row.number), kVersion, body);
}

void put_row(WriteBatch& batch, const KeptRow& row, std::uint64_t last_number) {
  put_row(batch, row);
  Bytes last;
  wire::Writer(last).array(1).u64(last_number);
  record::put(batch, keys::registration(0), kVersion, last);
}

void erase_row(WriteBatch& batch, std::uint64_t number) { batch.erase(keys::registration(number)); }

}  // namespace headrace::daemon
