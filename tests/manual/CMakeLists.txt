# The manual and the examples, followed with the real program and the Python package of tools/setup.
if(TARGET headrace_cli AND NOT HEADRACE_SANITIZE)
  add_test(NAME manual COMMAND ${PROJECT_SOURCE_DIR}/tests/python/run tests/manual
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(manual PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77 COST 150
                       ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
endif()
