// The part of an advert that names the shared records of its node's durable registrations.
//
// A publisher learns of a registration twice: from the advert, which ends wait_listener(), and from
// the shared record, by which it routes. The advert names the record, so that the publisher keeps
// its events unrouted until both have arrived.
#pragma once

#include "core/context/node_advert.h"
#include "core/settings/shared_settings.h"

namespace headrace {

// The shared records of the durable registrations of `node` begin with this.
std::string durable_records_of(const NodeId& node);

// Returns the value of NodeAdvert::durables for the node `self`.
Bytes advertise_durables(const SharedSettings& settings, const NodeId& self);

// The reverse of advertise_durables(). The names lack the prefix of their node.
std::vector<RecordVersion> read_durables(BytesView durables);

// Makes `settings` wait for the records that the advert of the store `node` names.
void expect_durables(SharedSettings& settings, MonoTime now, const NodeId& node,
                     const NodeAdvert& advert);

}  // namespace headrace
