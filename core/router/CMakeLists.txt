file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(router SOURCES ${sources} DEPENDS base value wire trust call turn event queue schedule context)
