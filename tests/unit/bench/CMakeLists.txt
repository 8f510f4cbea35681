if(TARGET headrace_bench)
  headrace_test(unit_bench OPTIMIZED SOURCES child_errors_test.cc ledger_test.cc limits_test.cc process_test.cc
                server_port_test.cc stall_test.cc stats_test.cc ALONE stall_test.cc
  LIBRARIES headrace_bench)
endif()
