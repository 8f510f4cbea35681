#include "tools/sim/checks/line_history.h"

#include "core/base/check.h"
#include "core/store/keys.h"
#include "headrace/endian.h"

namespace headrace::sim {
namespace {

constexpr std::size_t kBeforeName = 18, kAfterName = 10;

NodeId node_in(BytesView key) { return NodeId::from_raw(key.substr(2, sizeof(NodeId))); }

struct LineKey {
  explicit LineKey(BytesView key)
      : line{outbox::LineName::Kind{key[1]}, node_in(key),
             std::string(key.substr(kBeforeName, key.size() - kBeforeName - kAfterName))},
        part{key[key.size() - sizeof number - 1]},
        number(load_big_endian<outbox::Number>(&key[key.size() - sizeof number])) {}

  outbox::LineName line;
  outbox::LineName::Part part;
  outbox::Number number;
};

// The number of the unmatched event with this key, or 0.
outbox::Number unmatched_number(BytesView key) {
  const bool is_event = keys::in_space(key, keys::Space::kUnmatched) && key[1] == 'e';
  return is_event ? load_big_endian<outbox::Number>(&key[2]) : 0;
}

template <typename T>
T stored_as(BytesView value) {
  T row;
  HEADRACE_CHECK(call::from_bytes(outbox::unsealed(value), row));
  return row;
}

}  // namespace

Changes::Changes(const WriteBatch& batch) {
  using Part = outbox::LineName::Part;
  const auto put = [&](BytesView key, BytesView value) {
    of_jobs |=
        keys::in_space(key, keys::Space::kContents) || keys::in_space(key, keys::Space::kStandings);
    if (keys::in_space(key, keys::Space::kMark) && key[1] == 'm')
      marks[{node_in(key), std::string(key.substr(kBeforeName))}] =
          stored_as<outbox::Position>(value).number;
    if (const auto number = unmatched_number(key)) kept[number] = outbox::unsealed(value);
    if (!keys::in_space(key, keys::Space::kLine)) return;
    const LineKey at(key);
    Line& line = lines[at.line];
    if (at.part == Part::kHead) line.head = stored_as<outbox::Head>(value);
    if (at.part == Part::kDead)
      line.died[at.number] = stored_as<outbox::ArchivedRow>(value).attempts;
    if (at.part != Part::kChunk) return;
    wire::Reader in(outbox::unsealed(value));
    for (in.u64(); in.ok() && !in.at_end();) line.appended.push_back(in.bin(value.size()));
  };
  batch.each(put, [&](BytesView key) {
    if (const auto number = unmatched_number(key)) released.push_back(number);
    if (!keys::in_space(key, keys::Space::kLine)) return;
    if (const LineKey at(key); at.part == Part::kDead) lines[at.line].revived.push_back(at.number);
  });
}

}  // namespace headrace::sim
