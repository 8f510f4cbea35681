find_package(rapidcheck REQUIRED)
headrace_test(unit_selector LABELS cpu seeded
  SOURCES cases_test.cc error_test.cc field_test.cc lexical_test.cc like_test.cc limit_test.cc logic_test.cc model.cc
          property_test.cc text_test.cc type_test.cc
  LIBRARIES headrace_core_selector rapidcheck)