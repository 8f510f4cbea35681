file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
headrace_part(event SOURCES ${sources} DEPENDS flow selector topic wire rows call)
