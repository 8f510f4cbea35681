headrace_test(unit_topic LABELS cpu SOURCES topic_test.cc topic_pattern_test.cc LIBRARIES headrace_core_topic)
