// Encodes the data about durable events and registrations. from_body() returns false if malformed.
#pragma once

#include "headrace/durable.h"
#include "headrace/registration.h"

namespace headrace {

// The replicated record of a durable registration.
struct DurableRecord {
  Wanted wanted{};
  DurableOptions options{};
  std::string node_name{};
  // Grows with each removal, because an offline node may never see the removal itself.
  std::uint64_t generation = 1;
};

struct RowPage {
  std::vector<OutboxRow> rows{};
  std::uint64_t next = 0;  // More rows may follow after this number. 0 means that none follow.
};

namespace call {

Bytes to_body(DurableRecord record);
Bytes to_body(Committed committed);
Bytes to_body(OutboxInfo info);
Bytes to_body(RowPage page);
bool from_body(BytesView body, DurableRecord& record);
bool from_body(BytesView body, Committed& committed);
bool from_body(BytesView body, OutboxInfo& info);
bool from_body(BytesView body, RowPage& page);

}  // namespace call
}  // namespace headrace
