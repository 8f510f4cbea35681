// How members are reached, according to their own descriptions.
#pragma once

#include "core/job/contact.h"
#include "core/member/membership.h"

namespace headrace {

bool listens_only_on_loopback(const wire::Description& about);

// A node that is no member has its id as its name, and no endpoints.
job::Contact contact_of(const Membership& membership, const NodeId& node);

}  // namespace headrace
