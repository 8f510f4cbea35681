# pytest over the package that tools/setup put into build/venv. A sanitizer's runtime cannot be loaded
# into a plain interpreter, so those builds leave it out.
if(NOT HEADRACE_SANITIZE)
  # In three parts, which run side by side.
  file(GLOB database RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS test_database*.py)
  set(later tests/python/test_cluster_queues.py tests/python/test_hand_over.py tests/python/test_evaluators.py
            tests/python/test_travel_under_load.py
            tests/python/test_schedules.py tests/python/test_schedule_commands.py)
  list(TRANSFORM later PREPEND --ignore= OUTPUT_VARIABLE without_later)
  list(TRANSFORM database PREPEND --ignore= OUTPUT_VARIABLE without_database)
  add_test(NAME python COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${without_later} ${without_database}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  add_test(NAME python_cluster COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${later} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  add_test(NAME python_database COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${database} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(python python_cluster python_database PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77 COST 200
                       ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
endif()
