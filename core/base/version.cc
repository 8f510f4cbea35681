#include "headrace/version.h"

const char headrace_0_4_0 = 0;
