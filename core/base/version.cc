#include "headrace/version.h"

const char headrace_0_5_0 = 0;
