// Typed tasks and typed events. See docs/guides/cpp-and-python.md and docs/reference/cpp.md.
#pragma once

#include "headrace/channel.h"
#include "headrace/codec.h"
#include "headrace/json.h"
#include "headrace/ndarray.h"
#include "headrace/pack.h"
#include "headrace/print.h"
#include "headrace/task.h"
