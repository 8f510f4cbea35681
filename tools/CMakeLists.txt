# Parts of the daemon, which is no library for others: not with nodes/, whose libraries are installed.
add_subdirectory(${PROJECT_SOURCE_DIR}/nodes/daemon ${PROJECT_BINARY_DIR}/nodes/daemon)
set(folders bench sim cli)
if(HEADRACE_SANITIZE)
  # Of the program nothing is tested then: sanitizers stretch the times of the protocol, and don't bear the
  # roles that a bench forks.
  set(folders sim)
endif()
if(HEADRACE_PYTHON AND NOT HEADRACE_TESTS)
  list(REMOVE_ITEM folders sim)
endif()
foreach(folder IN LISTS folders)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
