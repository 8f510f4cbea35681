# C++ programs as users write them. They run in the sanitizer builds.
set(sanitized ${PROJECT_SOURCE_DIR}/tests/sanitized)

function(headrace_user_program target source)
  add_executable(${target} ${source})
  headrace_kind(${target} cold)
  target_link_libraries(${target} PRIVATE headrace::client ${ARGN})
endfunction()

# headrace_example(FOLDER [libraries...]): builds examples/FOLDER/main.cc, which must exit with 0 by itself.
# The regular search runs it. In CI, tests/manual compares the program's output with its README.
function(headrace_example folder)
  headrace_user_program(example_${folder} ${PROJECT_SOURCE_DIR}/examples/${folder}/main.cc ${ARGN})
  headrace_add_test(example_${folder} COMMAND ${sanitized} $<TARGET_FILE:example_${folder}> NEEDS example_${folder}
                    LABELS regular sanitized ENVIRONMENT HEADRACE_BEACON=off)
  set_tests_properties(example_${folder} PROPERTIES WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
endfunction()

headrace_example(asio-service)
# Boost 1.74 does not detect Clang's coroutines.
target_compile_definitions(example_asio-service PRIVATE BOOST_ASIO_HAS_CO_AWAIT BOOST_ASIO_HAS_STD_COROUTINE)
headrace_example(sensor-pipeline)

headrace_user_program(example_native-worker ${PROJECT_SOURCE_DIR}/examples/native-worker/main.cc)
headrace_user_program(typed_peer typed_peer.cc headrace_warnings)
headrace_add_test(python_beside_cpp COMMAND ${sanitized} ${HEADRACE_PYTEST} tests/programs
                  NEEDS example_native-worker typed_peer LABELS ci sanitized seeded)
