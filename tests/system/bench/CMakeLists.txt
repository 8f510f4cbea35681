# `headrace bench` at a tiny size: that it measures and says what it promises, not how fast.
if(TARGET headrace_cli)
  find_program(HEADRACE_PYTHON3 python3 REQUIRED)
  foreach(check limits events stall stall_in_the_background killed latency jobs jobs_by_client jobs_standing jobs_in_queues
          backlog turns outbox relay travel schedules idle mesh mesh_restart compare table bad_input
          join secure compare_secure user_credentials console replicas headline)
    add_test(NAME bench_${check}
             COMMAND ${HEADRACE_PYTHON3} -B ${CMAKE_CURRENT_SOURCE_DIR}/bench.py
                     $<TARGET_FILE:headrace_cli> ${check})
    set_tests_properties(bench_${check} PROPERTIES TIMEOUT 120 LABELS system)
  endforeach()
endif()
