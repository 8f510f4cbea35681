headrace_test(system_stress SOURCES stress_test.cc LIBRARIES headrace::node headrace::client LABELS system)

add_executable(headrace_mesh_guest guest.cc)
headrace_kind(headrace_mesh_guest cold)
target_link_libraries(headrace_mesh_guest PRIVATE headrace::node headrace_warnings)
headrace_test(system_restarts SOURCES restarts_test.cc LIBRARIES headrace::node LABELS soak)
target_compile_definitions(test_system_restarts PRIVATE
  HEADRACE_GUEST="$<TARGET_FILE:headrace_mesh_guest>")
add_dependencies(test_system_restarts headrace_mesh_guest)

# Real daemons that find each other, and lose each other.
if(NOT TARGET headrace_cli)
  return()
endif()
find_program(HEADRACE_PYTHON3 python3 REQUIRED)
foreach(check beacon other_cluster no_beacon late_seed seed_names kill leave stopped few_descriptors
        hundred_peers lan copied)
  add_test(NAME mesh_${check}
           COMMAND ${HEADRACE_PYTHON3} -B ${CMAKE_CURRENT_SOURCE_DIR}/mesh.py
                   $<TARGET_FILE:headrace_cli> ${check})
  set_tests_properties(mesh_${check} PROPERTIES TIMEOUT 120 LABELS system)
endforeach()
set_tests_properties(mesh_hundred_peers PROPERTIES TIMEOUT 400 LABELS soak)

foreach(check beacon beacon_ipv6 seeds_ipv6 bridges moves silent_names)
  add_test(NAME lan_${check}
           COMMAND ${HEADRACE_PYTHON3} -B ${CMAKE_CURRENT_SOURCE_DIR}/lan.py
                   $<TARGET_FILE:headrace_cli> ${check})
  set_tests_properties(lan_${check} PROPERTIES TIMEOUT 150 LABELS "system;netns" SKIP_RETURN_CODE 77)
endforeach()
