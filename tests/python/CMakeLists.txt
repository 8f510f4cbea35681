# pytest over the package that tools/setup put into build/venv. A sanitizer's runtime cannot be loaded
# into a plain interpreter, so those builds leave it out.
if(NOT HEADRACE_SANITIZE)
  # In two parts, which run side by side.
  set(later tests/python/test_cluster_queues.py tests/python/test_hand_over.py tests/python/test_evaluators.py
            tests/python/test_travel_under_load.py tests/python/test_database.py tests/python/test_database_proof.py
            tests/python/test_schedules.py tests/python/test_schedule_commands.py)
  list(TRANSFORM later PREPEND --ignore= OUTPUT_VARIABLE without_later)
  add_test(NAME python COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${without_later} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  add_test(NAME python_cluster COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${later} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(python python_cluster PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77 COST 200
                       ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
endif()
