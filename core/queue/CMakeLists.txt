file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(queue SOURCES ${sources} DEPENDS base value selector topic)
