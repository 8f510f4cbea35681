set(sources node_close_test.cc node_durable_test.cc node_events_test.cc node_handlers_test.cc node_jobs_test.cc
            node_loop_test.cc node_notes_test.cc node_open_test.cc node_payload_test.cc node_replicas_test.cc
            node_requests_test.cc node_results_test.cc node_runs_test.cc node_schedules_test.cc node_settings_test.cc node_stop_reasons_test.cc
            node_store_failure_test.cc node_travel_test.cc node_quick_jobs_test.cc node_workflows_test.cc
            node_bulk_changes_test.cc node_slow_loop_test.cc node_async_test.cc)
# The thread sanitizer can't follow forks of a program with threads, nor what its signal handlers do.
if(NOT HEADRACE_SANITIZE MATCHES "thread")
  list(APPEND sources node_fork_test.cc node_process_test.cc)
endif()
# The stream operators of headrace/print.h must come before any assertion of their unit.
headrace_test(system_node SOURCES typed_test.cc typed_arrays_test.cc node_deferred_waits_test.cc ${sources}
  LIBRARIES headrace::client headrace::node headrace_test_fault_env
  LABELS system ci TIMEOUT 900 COST 100)
# A program of its own, because Asio's system threads stay, and would receive the signals of other tests.
headrace_test(system_asio SOURCES node_asio_test.cc LIBRARIES headrace::client headrace::node LABELS system ci)
# Boost 1.74 does not detect Clang's coroutines.
target_compile_definitions(test_system_asio PRIVATE BOOST_ASIO_HAS_CO_AWAIT BOOST_ASIO_HAS_STD_COROUTINE)
# Rules about the sources themselves, and the installed tree: once, in a build without sanitizers.
if(NOT HEADRACE_SANITIZE)
  set(structure ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/structure.py)
  foreach(check core_is_pure includes_point_down folders_form_no_cycle files_are_short readme_is_true
                classes_are_small folders_are_small python_imports_form_no_cycle tests_use_the_harness
                wording_decides_nothing)
    headrace_add_test(structure_${check} COMMAND ${structure} ${check})
  endforeach()
  headrace_add_test(structure_self_check COMMAND ${structure} --self-check)

  headrace_add_test(installed COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/installed ${PROJECT_BINARY_DIR}
                    NEEDS installed_files LABELS cpu ci)
endif()

add_subdirectory(bench)
add_subdirectory(mesh)
