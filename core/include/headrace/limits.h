// The main limits of Headrace, with their reasons. Some other bounds are local to the code that
// enforces them. docs/reference/limits.md lists the limits that users meet.
//
// This header is for programs. Headrace's own sources include the headers of the subjects that
// they need, so that a new limit recompiles little.
#pragma once

#include "headrace/limits/activity.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/daemon.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/events.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/http.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/metrics.h"
#include "headrace/limits/node.h"
#include "headrace/limits/queues.h"
#include "headrace/limits/replicas.h"
#include "headrace/limits/schedules.h"
#include "headrace/limits/security.h"
#include "headrace/limits/selectors.h"
#include "headrace/limits/settings.h"
#include "headrace/limits/shared_memory.h"
#include "headrace/limits/shares.h"
#include "headrace/limits/sockets.h"
#include "headrace/limits/windows.h"
#include "headrace/limits/workflows.h"
