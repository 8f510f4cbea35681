file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(settings SOURCES ${sources} DEPENDS base wire store turn)
