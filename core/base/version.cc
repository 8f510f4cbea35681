#include "headrace/version.h"

const char headrace_0_6_0 = 0;
