file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(peer SOURCES ${sources} DEPENDS base value wire rows topic trust flow store call turn member event job outbox settings schedule context router engine)
