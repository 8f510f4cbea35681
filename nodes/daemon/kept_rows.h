// The rows of kept registrations in the node's store (docs/internals/store.md): text as people wrote it, so
// that what a registration can say may grow without a new layout.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/store/batch.h"
#include "core/store/store.h"
#include "core/wire/registration_calls.h"

namespace headrace::daemon {

struct KeptRow {
  std::uint64_t number = 0;
  wire::RequestId request{};
  wire::RegistrationText text{};
};

struct KeptRows {
  std::vector<KeptRow> rows;  // by number
  std::uint64_t last_number = 0;
};

// What cannot be read is told to `note`, left where it is and passed over.
KeptRows read_rows(const Snapshot& store, const Log& note);

void put_row(WriteBatch& batch, const KeptRow& row);
// Also says that its number was given: none is given twice.
void put_row(WriteBatch& batch, const KeptRow& row, std::uint64_t last_number);
void erase_row(WriteBatch& batch, std::uint64_t number);

}  // namespace headrace::daemon
