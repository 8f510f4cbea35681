# Five real daemons in network namespaces; each test makes its own and removes it. Needs root and the
# Python package of tools/setup; says why if it is skipped.
if(NOT TARGET headrace_cli)
  return()
endif()
foreach(check partition one_way loss delay slow interface killed seed stopped_5_s stopped_60_s)
  add_test(NAME netns_${check}
           COMMAND ${PROJECT_SOURCE_DIR}/tests/fault/run ${CMAKE_CURRENT_SOURCE_DIR}/netns.py ${check}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(netns_${check} PROPERTIES LABELS netns TIMEOUT 150 SKIP_RETURN_CODE 77
                       ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
endforeach()
set_tests_properties(netns_stopped_60_s PROPERTIES LABELS soak)

# HEADRACE_ROUNDS repeats each of these checks.
function(headrace_network_checks script)
  foreach(check ${ARGN})
    add_test(NAME netns_${check}
             COMMAND ${PROJECT_SOURCE_DIR}/tests/fault/run ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${check}
             WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(netns_${check} PROPERTIES LABELS netns TIMEOUT 300 SKIP_RETURN_CODE 77
                         ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
  endforeach()
endfunction()

# Secure clusters.
headrace_network_checks(joining.py pairing outsiders plain_listeners)
headrace_network_checks(under_load.py revocation upgrade)
headrace_network_checks(tampering.py plain_recording secure_recording altered stalled)

# A replica set on a network that fails. The check replica_link is one of the long proofs.
headrace_network_checks(replicas.py replica_partition)
