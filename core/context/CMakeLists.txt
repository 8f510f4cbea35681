file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(context SOURCES ${sources} DEPENDS base wire calendar turn member event job outbox settings schedule)
