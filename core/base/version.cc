#include "headrace/version.h"

const char headrace_0_3_0 = 0;
