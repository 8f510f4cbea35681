file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(client SOURCES ${sources} DEPENDS base value wire call)
