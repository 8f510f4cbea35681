file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(schedule SOURCES ${sources} DEPENDS base value wire rows calendar store call turn settings)
