# The zones by themselves, so that these tests need no node.
add_library(calendar_zones STATIC ${PROJECT_SOURCE_DIR}/nodes/runtime/zones.cc ${PROJECT_SOURCE_DIR}/nodes/runtime/zone_file.cc)
headrace_groups(calendar_zones)
target_compile_options(calendar_zones PRIVATE -O1)
target_link_libraries(calendar_zones PUBLIC headrace_core_calendar PRIVATE PkgConfig::absl_time headrace_warnings)

add_executable(calendar_driver driver.cc)
target_compile_options(calendar_driver PRIVATE -Og)
target_link_libraries(calendar_driver PRIVATE calendar_zones headrace_warnings)
