#include "headrace/version.h"

const char headrace_0_7_0 = 0;
