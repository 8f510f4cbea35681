headrace_test(unit_replica LABELS cpu SOURCES clocks_test.cc replica_test.cc survival_test.cc LIBRARIES headrace_core_replica)
