#include "nodes/daemon/kept_rows.h"

#include <catch2/catch.hpp>

#include "core/store/keys.h"
#include "core/store/memory_store.h"

using namespace headrace;
using namespace headrace::daemon;

namespace {

KeptRows read(Store& store, std::vector<std::string>* notes = nullptr) {
  const auto snapshot = store.snapshot();
  REQUIRE(snapshot);
  return read_rows(**snapshot, [&](LogCode, const std::string& text) {
    REQUIRE(notes != nullptr);
    notes->push_back(text);
  });
}

const wire::RegistrationText kText{"a.>", "log", {{"file", "x"}, {"sink", "true"}}};

}  // namespace

TEST_CASE("kept registrations are read as they were written, and no number is given twice") {
  MemoryStore store;
  CHECK(read(store).rows.empty());
  CHECK(read(store).last_number == 0);
  WriteBatch batch;
  const auto request = wire::RequestId::from_halves(1, 2);
  put_row(batch, {2, request, kText}, 2);
  put_row(batch, {3, request, kText}, 3);
  erase_row(batch, 3);
  REQUIRE(store.write(batch, true));
  const auto kept = read(store);
  REQUIRE(kept.rows.size() == 1);
  CHECK(kept.rows[0].number == 2);
  CHECK(kept.rows[0].request == request);
  CHECK(kept.rows[0].text == kText);
  CHECK(kept.last_number == 3);
}

TEST_CASE("a row that cannot be read is told and passed over") {
  MemoryStore store;
  WriteBatch batch;
  put_row(batch, {1, {}, kText}, 1);
  batch.put(keys::registration(2), "damaged");
  put_row(batch, {3, {}, kText}, 3);
  REQUIRE(store.write(batch, true));
  std::vector<std::string> notes;
  const auto kept = read(store, &notes);
  CHECK(kept.rows.size() == 2);
  REQUIRE(notes.size() == 1);
  CHECK(notes[0].starts_with("registration 2 "));
}
