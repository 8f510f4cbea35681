# Parts of the daemon, which is no library for others: not with nodes/, whose libraries are installed.
add_subdirectory(${PROJECT_SOURCE_DIR}/nodes/daemon ${PROJECT_BINARY_DIR}/nodes/daemon)
add_subdirectory(cli)
add_subdirectory(bench)
if(HEADRACE_TESTS OR NOT HEADRACE_PYTHON)
  add_subdirectory(sim)
endif()
