file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
headrace_part(job_store SOURCES ${sources} DEPENDS base value wire rows topic selector queue call store turn)
