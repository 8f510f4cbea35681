// What is told of durable events and registrations, as bytes. False: malformed.
#pragma once

#include "headrace/durable.h"
#include "headrace/registration.h"

namespace headrace {

// A durable registration, as its shared record has it.
struct DurableRecord {
  Wanted wanted{};
  DurableOptions options{};
  std::string node_name{};
  std::uint64_t generation =
      1;  // one more after each removal, which a node that is away may never see
};

struct RowPage {
  std::vector<OutboxRow> rows{};
  std::uint64_t next = 0;  // more may follow behind this number; 0: none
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
