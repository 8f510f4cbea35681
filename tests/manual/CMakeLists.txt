# The manual and the examples, checked with the real program and the Python package of tools/setup.
if(TARGET headrace_cli AND NOT HEADRACE_SANITIZE)
  set(run ${PROJECT_SOURCE_DIR}/tests/python/run)
  # These need namespaces, and are skipped as a whole without them.
  set(pages tests/manual/test_reader.py tests/manual/test_pages.py)
  set(farm tests/manual/test_farm.py)
  list(TRANSFORM pages PREPEND --ignore= OUTPUT_VARIABLE without_pages)
  list(APPEND without_pages --ignore=${farm})
  add_test(NAME manual_pages COMMAND ${run} ${pages} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  add_test(NAME manual_farm COMMAND ${run} ${farm} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  add_test(NAME manual_reference COMMAND ${run} tests/manual ${without_pages} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(manual_pages manual_farm manual_reference PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77
                       ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(manual_pages PROPERTIES COST 150)
  set_tests_properties(manual_farm PROPERTIES COST 60)
endif()
