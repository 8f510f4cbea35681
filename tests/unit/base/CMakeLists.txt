headrace_test(unit_base LABELS cpu SOURCES error_test.cc ids_test.cc indexes_test.cc metric_list_test.cc time_test.cc random_test.cc utf8_test.cc words_test.cc LIBRARIES headrace_core_base)
