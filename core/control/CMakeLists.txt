file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(control SOURCES ${sources} DEPENDS base rows queue call)
