headrace_test(system_stress SOURCES stress_test.cc LIBRARIES headrace::node headrace::client LABELS system)
if(HEADRACE_SANITIZE)
  return()
endif()

add_executable(headrace_mesh_guest guest.cc)
headrace_kind(headrace_mesh_guest cold)
target_link_libraries(headrace_mesh_guest PRIVATE headrace::node headrace_warnings)
headrace_test(system_restarts OPTIMIZED SOURCES restarts_test.cc LIBRARIES headrace::node LABELS soak)
target_compile_definitions(test_system_restarts PRIVATE
  HEADRACE_GUEST="$<TARGET_FILE:headrace_mesh_guest>")
add_dependencies(test_system_restarts headrace_mesh_guest)

# Real daemons that find each other, and lose each other.
if(NOT TARGET headrace_cli)
  return()
endif()
function(headrace_mesh_check script check)
  headrace_add_test(${script}_${check} ${ARGN} NEEDS headrace_cli
    COMMAND ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/${script}.py $<TARGET_FILE:headrace_cli> ${check})
endfunction()
foreach(check beacon other_cluster no_beacon late_seed seed_names kill leave stopped few_descriptors lan copied)
  headrace_mesh_check(mesh ${check} TIMEOUT 120 LABELS system)
endforeach()
foreach(check beacon beacon_ipv6 seeds_ipv6 bridges moves silent_names)
  headrace_mesh_check(lan ${check} TIMEOUT 150 LABELS system netns)
endforeach()
