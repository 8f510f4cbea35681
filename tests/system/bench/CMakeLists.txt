# `headrace bench` at a tiny size: that it measures and says what it promises, not how fast.
if(NOT TARGET headrace-bench)
  return()
endif()
foreach(check limits events stall stall_in_the_background killed latency jobs jobs_by_client jobs_standing jobs_in_queues
        backlog turns outbox relay travel schedules idle mesh mesh_restart compare table bad_input
        join secure compare_secure user_credentials console replicas leaves headline lan neighbours backlog_kinds gateway)
  headrace_add_test(bench_${check} NEEDS headrace_cli LABELS system ci TIMEOUT 120
                    COMMAND ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/bench.py $<TARGET_FILE:headrace_cli> ${check})
endforeach()
