# The zones by themselves, so that these tests need no node.
add_library(calendar_zones STATIC ${PROJECT_SOURCE_DIR}/nodes/zones/zones.cc ${PROJECT_SOURCE_DIR}/nodes/zones/zone_file.cc)
headrace_groups(calendar_zones KIND cold)
target_link_libraries(calendar_zones PUBLIC headrace_core_calendar PRIVATE PkgConfig::absl_time headrace_warnings)

add_executable(calendar_driver driver.cc)
headrace_kind(calendar_driver cold)
target_link_libraries(calendar_driver PRIVATE calendar_zones headrace_warnings)

headrace_test(unit_calendar SOURCES calendar_test.cc foreign_habits_test.cc when_test.cc zones_test.cc LIBRARIES calendar_zones)

add_test(NAME calendar_oracle COMMAND ${PROJECT_SOURCE_DIR}/tests/python/run ${CMAKE_CURRENT_SOURCE_DIR}/test_oracle.py
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
set_tests_properties(calendar_oracle PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77
                     ENVIRONMENT "HEADRACE_BIN=$<TARGET_FILE_DIR:calendar_driver>;PYTHONDONTWRITEBYTECODE=1")
