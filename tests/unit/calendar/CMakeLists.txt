# The zones by themselves, so that these tests need no node.
add_library(calendar_zones STATIC ${PROJECT_SOURCE_DIR}/nodes/zones/zones.cc ${PROJECT_SOURCE_DIR}/nodes/zones/zone_file.cc)
headrace_groups(calendar_zones KIND cold)
target_link_libraries(calendar_zones PUBLIC headrace_core_calendar PRIVATE PkgConfig::absl_time headrace_warnings)

add_executable(calendar_driver driver.cc)
headrace_kind(calendar_driver cold)
target_link_libraries(calendar_driver PRIVATE calendar_zones headrace_warnings)

headrace_test(unit_calendar LABELS cpu SOURCES calendar_test.cc foreign_habits_test.cc when_test.cc zones_test.cc LIBRARIES calendar_zones)

headrace_add_test(calendar_oracle COMMAND ${HEADRACE_PYTEST} ${CMAKE_CURRENT_SOURCE_DIR}/test_oracle.py
                  NEEDS calendar_driver LABELS regular cpu sanitized ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
