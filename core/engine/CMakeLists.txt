file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
headrace_part(engine SOURCES ${sources} DEPENDS base value wire rows topic trust queue store call turn job outbox settings schedule context router)
