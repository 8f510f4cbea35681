# Functions that register tests with CTest. Labels decide where tools/test runs a test:
#   ci         Only CI runs the test. The labels fault, netns, seeds and soak mean this too.
#   regular    Only tools/test --long regular runs the test.
#   seeded     The test makes random choices. CI gives it a fixed seed, and the regular search repeats it with a fresh one.
#   cpu        The test computes and never waits, so it runs at idle priority beside the others.
#   sanitized  The test runs in the sanitizer builds, and CI does not compile it a second time.
#   online     The test installs packages. The other Python and fault tests each get a network of their own.
#   compiled   The test needs a test program, and not only the product. headrace_add_test sets this label.

add_custom_target(default_tier_tests)  # What tools/test builds.
add_custom_target(optimized_tests)     # What CI builds without a sanitizer.
add_custom_target(sanitized_tests)     # What CI builds with the sanitizers.
add_custom_target(regular_tests)       # What the regular search builds.

find_program(HEADRACE_PYTHON3 python3 REQUIRED)
set(HEADRACE_SCRIPT ${HEADRACE_PYTHON3} -B)
set(HEADRACE_PYTEST ${PROJECT_SOURCE_DIR}/tests/python/run)
# The cases with the marker `ci` spend their time in other programs, such as a browser, and run in the optimized build.
if(HEADRACE_QUICK)
  set(HEADRACE_MARKERS_LEFT_OUT long regular ci slow)
elseif(HEADRACE_SANITIZE)
  set(HEADRACE_MARKERS_LEFT_OUT long ci)
else()
  set(HEADRACE_MARKERS_LEFT_OUT long regular)
endif()
list(JOIN HEADRACE_MARKERS_LEFT_OUT " and not " expression)
list(APPEND HEADRACE_PYTEST -m "not ${expression}")

# headrace_add_test(NAME COMMAND ... [NEEDS targets...] [LABELS ...] [ENVIRONMENT ...] [TIMEOUT seconds]
#                   [COST seconds] [PRINTS regex]): one CTest entry, which runs in the root of the source tree.
# The command may be a target. CTest starts the entries with the highest cost first. Exit code 77 means skipped.
function(headrace_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 TEST "" "TIMEOUT;COST;PRINTS" "COMMAND;NEEDS;LABELS;ENVIRONMENT")
  if("cpu" IN_LIST TEST_LABELS)
    set(TEST_TIMEOUT 3600)  # Other tests may take the processor for minutes.
    list(APPEND TEST_ENVIRONMENT PYTEST_TIMEOUT=${TEST_TIMEOUT})
  elseif(NOT TEST_TIMEOUT)
    set(TEST_TIMEOUT 600)
  endif()
  list(GET TEST_COMMAND 0 program)
  if(TARGET ${program})
    list(APPEND TEST_NEEDS ${program})
  endif()
  if(TEST_NEEDS AND NOT TEST_NEEDS MATCHES "^(headrace_cli|headrace-sim|installed_files)$")
    list(APPEND TEST_LABELS compiled)
  endif()
  if(TEST_LABELS MATCHES "fault|netns|regular|seeds|soak")
    list(APPEND TEST_LABELS ci)
  endif()
  if(name MATCHES "^(fault|python)_" AND NOT "online" IN_LIST TEST_LABELS)
    list(PREPEND TEST_COMMAND ${PROJECT_SOURCE_DIR}/tests/own_network)
  endif()
  list(APPEND TEST_ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
  add_test(NAME ${name} COMMAND ${TEST_COMMAND} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${TEST_TIMEOUT} LABELS "${TEST_LABELS}" SKIP_RETURN_CODE 77
                       ENVIRONMENT "${TEST_ENVIRONMENT}")
  if(TEST_COST)
    set_tests_properties(${name} PROPERTIES COST ${TEST_COST})
  endif()
  if(TEST_PRINTS)
    set_tests_properties(${name} PROPERTIES PASS_REGULAR_EXPRESSION "${TEST_PRINTS}")
  endif()
  if(TEST_NEEDS)
    if(NOT "ci" IN_LIST TEST_LABELS)
      add_dependencies(default_tier_tests ${TEST_NEEDS})
    endif()
    # The search runs a sanitized test only in a sanitizer build.
    if(TEST_LABELS MATCHES "regular|seeded" AND (HEADRACE_SANITIZE OR NOT "sanitized" IN_LIST TEST_LABELS))
      add_dependencies(regular_tests ${TEST_NEEDS})
    endif()
    if("regular" IN_LIST TEST_LABELS)
      return()
    elseif("sanitized" IN_LIST TEST_LABELS)
      add_dependencies(sanitized_tests ${TEST_NEEDS})
    else()
      add_dependencies(optimized_tests ${TEST_NEEDS})
    endif()
  endif()
endfunction()

# headrace_pytest_file(NAME FILE [options of headrace_add_test]): one file of pytest's cases. The file gets no entry if
# its `pytestmark` has a marker that this build leaves out. Otherwise the entry fails unless some case runs.
# In the optimized build, the cases with the marker `regular` form a second entry, NAME_regular. The entry with
# these cases gets the label `online` if the file uses the marker `online`.
function(headrace_pytest_file name file)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} text)
  set(command ${HEADRACE_PYTEST} ${CMAKE_CURRENT_SOURCE_DIR}/${file})
  set(online)
  if(text MATCHES "mark\\.online")
    set(online online)
  endif()
  if(text MATCHES "mark\\.regular" AND NOT HEADRACE_QUICK AND NOT HEADRACE_SANITIZE)
    headrace_add_test(${name}_regular COMMAND ${command} -m "regular and not long" ${ARGN} LABELS regular ${online})
  endif()
  string(REGEX MATCH "\npytestmark = (\\[[^]]*\\]|[^\n]*\n)" marks "${text}")
  list(JOIN HEADRACE_MARKERS_LEFT_OUT "|" left_out)
  if(marks MATCHES "mark\\.(${left_out})[^a-z_]")
    return()
  endif()
  if(HEADRACE_SANITIZE)
    list(PREPEND command ${PROJECT_SOURCE_DIR}/tests/sanitized)
    list(APPEND command LABELS ${online})  # This entry has the regular cases too.
  endif()
  headrace_add_test(${name} COMMAND ${command} ${ARGN})
endfunction()

# headrace_test(NAME [OPTIMIZED] [REGULAR_CASES] SOURCES ... [APART ...] [ALONE ...] LIBRARIES ... [options of headrace_add_test]):
# one Catch2 program. OPTIMIZED makes CI run the program in the optimized build too, for cases that a sanitizer
# excludes or shortens. With REGULAR_CASES, the address sanitizer runs the cases with the tag [regular] only in the
# regular search, as the entry NAME_regular.
function(headrace_test name)
  cmake_parse_arguments(TEST "OPTIMIZED;REGULAR_CASES" "TIMEOUT;COST" "SOURCES;APART;ALONE;LIBRARIES;LABELS" ${ARGN})
  add_executable(test_${name} ${TEST_SOURCES})
  headrace_groups(test_${name} KIND test APART ${TEST_APART} ALONE ${TEST_ALONE})
  target_link_libraries(test_${name} PRIVATE headrace_test_main headrace_warnings ${TEST_LIBRARIES})
  if(HEADRACE_SANITIZE MATCHES "address" AND NOT HEADRACE_FUZZ)  # CI compiles most tests only here.
    target_compile_options(test_${name} PRIVATE ${HEADRACE_WARNINGS} $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  endif()
  if(NOT TEST_OPTIMIZED)
    list(APPEND TEST_LABELS sanitized)
  endif()
  set(options ENVIRONMENT TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/tsan.supp UBSAN_OPTIONS=print_stacktrace=1
              LABELS ${TEST_LABELS})
  set(filter)
  if(TEST_REGULAR_CASES AND HEADRACE_SANITIZE MATCHES "address")
    set(filter "~[regular]")
    headrace_add_test(${name}_regular COMMAND test_${name} "[regular]" ${options} regular TIMEOUT "${TEST_TIMEOUT}")
  endif()
  headrace_add_test(${name} COMMAND test_${name} ${filter} ${options} TIMEOUT "${TEST_TIMEOUT}" COST "${TEST_COST}")
  list(TRANSFORM TEST_SOURCES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  set_property(GLOBAL APPEND PROPERTY HEADRACE_TEST_FILES ${TEST_SOURCES})
endfunction()
