file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(context SOURCES ${sources} DEPENDS base wire trust calendar turn member event job outbox settings schedule)
