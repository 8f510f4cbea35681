headrace_test(golden LABELS cpu
  SOURCES golden.cc call_test.cc event_test.cc job_test.cc member_test.cc queue_test.cc replica_test.cc schedule_test.cc security_test.cc settings_test.cc start_up_test.cc stream_test.cc
          reason_test.cc workflow_test.cc
  LIBRARIES headrace_core_peer headrace_core_replica)
target_compile_definitions(test_golden PRIVATE
  HEADRACE_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}")
headrace_add_test(unmatched_filter_fails COMMAND sh -c "$<TARGET_FILE:test_golden> nothing || echo has failed" PRINTS "No tests ran.*has failed"
                  NEEDS test_golden LABELS sanitized)
