# A stranger's project with Headrace's sources in it, as by FetchContent: its library can be installed.
cmake_minimum_required(VERSION 3.25)
project(within LANGUAGES CXX)
set(CMAKE_OPTIMIZE_DEPENDENCIES ON) # the test compiles this library alone
foreach(module debian_packages parts dependencies headers install Findleveldb Findnlohmann_json)
  file(WRITE ${PROJECT_BINARY_DIR}/modules/${module}.cmake "message(FATAL_ERROR \"Headrace has read our module\")")
endforeach()
list(APPEND CMAKE_MODULE_PATH ${PROJECT_BINARY_DIR}/modules)
set(HEADRACE_DATABASE ON)
add_subdirectory(${HEADRACE} headrace)

add_library(within STATIC within.cc)
target_link_libraries(within PUBLIC headrace::node headrace::database)
install(TARGETS within EXPORT withinTargets ARCHIVE DESTINATION lib)
install(EXPORT withinTargets DESTINATION lib/cmake/within)
