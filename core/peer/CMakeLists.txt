file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(peer SOURCES ${sources} APART peer_served.cc DEPENDS base value wire rows topic flow store call turn member event job outbox settings schedule)
