# headrace_groups(TARGET [APART files...] [ALONE files...]): compiles the sources of a target two dozen at
# a time, since most of the time goes into headers. Names in the anonymous namespaces of one group must
# differ. For files whose names don't, APART is a group of its own, and those that are ALONE are in none.
option(HEADRACE_GROUPS "Compile sources in groups; off: each by itself" ON)
option(HEADRACE_QUICK "Read the standard headers once for all groups, which ccache can't follow" OFF)
function(headrace_groups target)
  cmake_parse_arguments(GROUP "" "" "APART;ALONE" ${ARGN})
  if(NOT HEADRACE_GROUPS)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  # g++ takes a source that another one includes for a header, where this would be a fault.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  if(HEADRACE_QUICK AND target STREQUAL headrace_core_base)
    target_precompile_headers(${target} PRIVATE <algorithm> <chrono> <deque> <filesystem> <functional> <future> <map>
                              <optional> <set> <unordered_map> <variant> <tl/expected.hpp>)
  elseif(HEADRACE_QUICK AND NOT target STREQUAL _headrace)  # Python.h must come first
    target_precompile_headers(${target} REUSE_FROM headrace_core_base)
  endif()
  get_target_property(sources ${target} SOURCES)
  set(place 0)
  foreach(source IN LISTS sources)
    cmake_path(GET source FILENAME name)
    if(name IN_LIST GROUP_ALONE)
      continue()
    elseif(name IN_LIST GROUP_APART)
      set(group apart)
    else()
      math(EXPR group "${place} / 24")
      math(EXPR place "${place} + 1")
    endif()
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()

# headrace_part(NAME SOURCES ... [APART ... | SINGLY] [DEPENDS other parts...] [LIBRARIES targets...] [PRIVATE_LIBRARIES ...]):
# one folder of core as a static library headrace_core_NAME. DEPENDS draws the arrows between the folders; CMake
# refuses a circle of includes at link time, and a test checks the includes themselves.
function(headrace_part name)
  cmake_parse_arguments(PART "SINGLY" "" "SOURCES;APART;DEPENDS;LIBRARIES;PRIVATE_LIBRARIES" ${ARGN})
  set(target headrace_core_${name})
  add_library(${target} STATIC ${PART_SOURCES})
  if(HEADRACE_QUICK OR NOT PART_SINGLY)
    headrace_groups(${target} APART ${PART_APART})
  endif()
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_link_libraries(${target} PRIVATE headrace_warnings)
  foreach(part IN LISTS PART_DEPENDS)
    target_link_libraries(${target} PUBLIC headrace_core_${part})
  endforeach()
  target_link_libraries(${target} PUBLIC ${PART_LIBRARIES} PRIVATE ${PART_PRIVATE_LIBRARIES})
  set_property(GLOBAL APPEND PROPERTY HEADRACE_CORE_PARTS ${target})
endfunction()

# headrace_test(NAME [LABELS ...] SOURCES ... [ALONE ...] LIBRARIES ...): one Catch2 program; each file is noted as registered.
function(headrace_test name)
  cmake_parse_arguments(TEST "" "TIMEOUT;SANITIZED" "SOURCES;ALONE;LIBRARIES;LABELS" ${ARGN})
  add_executable(test_${name} ${TEST_SOURCES})
  headrace_groups(test_${name} ALONE ${TEST_ALONE})
  target_link_libraries(test_${name} PRIVATE headrace_test_main headrace_warnings ${TEST_LIBRARIES})
  # Optimized further, the tests' own code takes a fifth longer to compile.
  target_compile_options(test_${name} PRIVATE $<$<CONFIG:Release>:-O1>)
  # What is sanitized is the product. The checks for undefined behaviour in the tests' own code took half of the
  # time to compile it.
  if(HEADRACE_SANITIZE MATCHES "undefined")
    target_compile_options(test_${name} PRIVATE -fno-sanitize=undefined)
  endif()
  if(NOT TEST_TIMEOUT)
    set(TEST_TIMEOUT 300)
  endif()
  # SANITIZED names the cases that run with sanitizers, where the others only run the same code for longer.
  if(NOT HEADRACE_SANITIZE)
    unset(TEST_SANITIZED)
  elseif(TEST_SANITIZED)
    list(APPEND TEST_SANITIZED --warn NoTests)  # else a name that fits none would pass
  endif()
  add_test(NAME ${name} COMMAND test_${name} ${TEST_SANITIZED})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${TEST_TIMEOUT} LABELS "${TEST_LABELS}")
  if(HEADRACE_SANITIZE)
    set_tests_properties(${name} PROPERTIES ENVIRONMENT
      "TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/tsan.supp;UBSAN_OPTIONS=print_stacktrace=1")
  endif()
  foreach(source IN LISTS TEST_SOURCES)
    set_property(GLOBAL APPEND PROPERTY HEADRACE_TEST_FILES ${CMAKE_CURRENT_SOURCE_DIR}/${source})
  endforeach()
endfunction()
