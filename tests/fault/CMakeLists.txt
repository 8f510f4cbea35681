# Real processes under faults. They need the Python package of tools/setup, and a full disk needs
# root; each says why if it is skipped.
if(NOT TARGET headrace_cli OR HEADRACE_SANITIZE)
  return()
endif()
foreach(check churn stale told full_disk damaged_log damaged_table)
  headrace_add_test(fault_${check} NEEDS headrace_cli LABELS fault TIMEOUT 180
                    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_CURRENT_SOURCE_DIR}/fault.py ${check})
endforeach()

enable_language(C)
add_library(fault_shim MODULE shim.c)

# Each file is one entry, so that the files can run at the same time.
file(GLOB files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS test_*.py)
foreach(file IN LISTS files)
  string(REGEX REPLACE "^test_(.*)\\.py$" "fault_\\1" name ${file})
  headrace_pytest_file(${name} ${file} NEEDS headrace_cli fault_shim
                       LABELS fault seeded TIMEOUT 600 COST 90 ENVIRONMENT HEADRACE_SHIM=$<TARGET_FILE:fault_shim>)
endforeach()

# The fault case of the default tier. It needs no root, and compiles the shim itself.
headrace_add_test(fault_quick COMMAND ${HEADRACE_PYTEST} tests/fault/test_replicas.py -k disk_deleted
                  NEEDS headrace_cli COST 20)
