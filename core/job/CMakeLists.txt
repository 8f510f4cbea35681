file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
headrace_part(job SOURCES ${sources} DEPENDS base value wire rows topic queue flow store call turn job_store)
