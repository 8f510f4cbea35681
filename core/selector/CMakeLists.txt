file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(selector SOURCES ${sources} APART builder.cc mistakes.cc operand.cc selector.cc DEPENDS base value wire)
