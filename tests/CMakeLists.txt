include(register.cmake)

# The tests use the header and the names of Catch2 2. For version 3, the folder catch3 provides both.
find_package(Catch2 REQUIRED)
add_library(headrace_catch INTERFACE)
target_link_libraries(headrace_catch INTERFACE Catch2::Catch2)
if(Catch2_VERSION_MAJOR GREATER_EQUAL 3)
  target_include_directories(headrace_catch INTERFACE catch3)
endif()

add_library(headrace_test_main STATIC test_main.cc)
target_link_libraries(headrace_test_main PUBLIC headrace_catch)
# Most of Catch2: with the optimizer it takes up to a minute.
target_compile_options(headrace_test_main PRIVATE -O0 -fno-sanitize=undefined)

file(GLOB folders CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt
     ${CMAKE_CURRENT_SOURCE_DIR}/unit/*/CMakeLists.txt)
# The thread sanitizer has nothing to find where there is one thread: in the state machines of core
# and the simulator.
if(HEADRACE_SANITIZE MATCHES "thread")
  list(FILTER folders INCLUDE REGEX
       "/(client|daemon|database|event_plane|nodes|programs|python|shared_memory|store|system|transport)/CMakeLists.txt$")
endif()
foreach(list IN LISTS folders)
  get_filename_component(folder ${list} DIRECTORY)
  add_subdirectory(${folder})
endforeach()

# A test file that nobody registered would pass by never running.
get_property(registered GLOBAL PROPERTY HEADRACE_TEST_FILES)
file(GLOB_RECURSE written CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
if(NOT TARGET headrace_bench)
  list(FILTER written EXCLUDE REGEX "/tests/unit/bench/")
endif()
foreach(file IN LISTS written)
  if(HEADRACE_SANITIZE OR NOT HEADRACE_TOOLS)  # These builds leave some tests out.
    break()
  endif()
  if(NOT file IN_LIST registered)
    message(FATAL_ERROR "${file} is not registered: name it in headrace_test() of its folder")
  endif()
endforeach()
