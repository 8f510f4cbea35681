file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(outbox SOURCES ${sources} DEPENDS base value wire rows selector topic store call turn)
