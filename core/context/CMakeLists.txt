file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(context SOURCES ${sources} DEPENDS base wire trust calendar store turn member event job outbox settings schedule)
