headrace_test(unit_shared_memory SOURCES pool_test.cc shared_events_test.cc LIBRARIES headrace::node)
