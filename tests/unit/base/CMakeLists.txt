headrace_test(unit_base SOURCES error_test.cc ids_test.cc metric_list_test.cc time_test.cc random_test.cc utf8_test.cc LIBRARIES headrace_core_base)

if(HEADRACE_SANITIZE)
  # g++ 12 then takes what a Result does not hold for uninitialized.
  target_compile_options(test_unit_base PRIVATE -Wno-maybe-uninitialized)
endif()
