// The settings of a kept registration that say which events it is offered, whatever its action.
#pragma once

#include <cstdint>

#include "core/wire/registration_calls.h"
#include "headrace/node.h"
#include "nodes/daemon/key_values.h"

namespace headrace::daemon {

// The one place that knows their names: the command line, the file and the store hold them as text.
OnOptions take_on_options(KeyValues& settings);

// The value of `durable`, or "".
std::string durable_name(const wire::RegistrationText& text);

inline constexpr std::string_view kCountKey = "count";
// After so many events that went well it ends; 0: it does not.
std::uint64_t take_count(KeyValues& settings);
// By which it is replaced. Only replaces() asks for it.
void take_name(KeyValues& settings);

// Whether both say the same, in whatever order.
bool are_alike(const wire::RegistrationText& one, const wire::RegistrationText& other);
// Whether both are offered the same events.
bool hear_alike(const wire::RegistrationText& one, const wire::RegistrationText& other);
// Whether `newer` takes the place of `older`: it has the same name or durable name, or says the same, but for the
// count.
bool replaces(const wire::RegistrationText& newer, const wire::RegistrationText& older);

}  // namespace headrace::daemon
