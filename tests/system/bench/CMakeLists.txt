# `headrace bench` at a tiny size: that it measures and says what it promises, not how fast.
if(NOT TARGET headrace-bench)
  return()
endif()
function(headrace_bench_checks tier)
  foreach(check ${ARGN})
    headrace_add_test(bench_${check} NEEDS headrace_cli LABELS system ${tier} TIMEOUT 120
                      COMMAND ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/bench.py $<TARGET_FILE:headrace_cli> ${check})
  endforeach()
endfunction()

# CI has one check for each folder of tools/bench.
headrace_bench_checks(ci limits events jobs mesh gateway lan neighbours headline bad_input)
headrace_bench_checks(regular stall stall_in_the_background killed latency jobs_by_client jobs_standing jobs_in_queues
                      backlog backlog_kinds turns outbox relay travel schedules idle mesh_restart compare table join secure
                      compare_secure user_credentials console replicas leaves frames)
