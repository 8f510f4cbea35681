file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(replica SOURCES ${sources} DEPENDS base wire store call turn)
