# Real processes under faults. They need the Python package of tools/setup, and a full disk needs
# root; each says why if it is skipped.
if(NOT TARGET headrace_cli)
  return()
endif()
foreach(check churn stale told full_disk damaged_log damaged_table)
  add_test(NAME fault_${check}
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_CURRENT_SOURCE_DIR}/fault.py ${check}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(fault_${check} PROPERTIES LABELS fault TIMEOUT 180 SKIP_RETURN_CODE 77
                       ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
endforeach()

if(NOT HEADRACE_SANITIZE)
  enable_language(C)
  add_library(fault_shim MODULE shim.c)
  foreach(part owner schedules)
    add_test(NAME fault_${part} COMMAND ${PROJECT_SOURCE_DIR}/tests/python/run tests/fault/test_${part}.py
             WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(fault_${part} PROPERTIES LABELS fault TIMEOUT 600 SKIP_RETURN_CODE 77
                         ENVIRONMENT HEADRACE_SHIM=$<TARGET_FILE:fault_shim>)
  endforeach()
  add_test(NAME fault_replicas COMMAND ${PROJECT_SOURCE_DIR}/tests/python/run tests/fault/test_replicas.py
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(fault_replicas PROPERTIES LABELS fault TIMEOUT 900 SKIP_RETURN_CODE 77
                       ENVIRONMENT "HEADRACE_SHIM=$<TARGET_FILE:fault_shim>;HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin")
  foreach(part workers durable travel replica_audit shared_memory_kills)
    add_test(NAME fault_${part} COMMAND ${PROJECT_SOURCE_DIR}/tests/python/run tests/fault/test_${part}.py
             WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(fault_${part} PROPERTIES LABELS fault TIMEOUT 600 SKIP_RETURN_CODE 77)
  endforeach()
endif()
