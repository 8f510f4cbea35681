file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
headrace_part(call SOURCES ${sources} DEPENDS base value wire rows topic trust selector queue)
