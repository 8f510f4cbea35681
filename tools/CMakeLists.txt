add_subdirectory(gateway)
add_subdirectory(cli)
if(NOT HEADRACE_QUICK AND NOT HEADRACE_SANITIZE)  # The figures of such builds would mean nothing.
  add_subdirectory(bench)
endif()
if(HEADRACE_TESTS OR NOT HEADRACE_PYTHON)
  add_subdirectory(sim)
endif()
