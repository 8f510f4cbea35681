file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(calendar SOURCES ${sources} DEPENDS base)
