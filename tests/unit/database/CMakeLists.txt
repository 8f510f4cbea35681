if(TARGET headrace_database_drivers)
  headrace_test(unit_database SOURCES item_test.cc relay_test.cc secret_file_test.cc workflow_row_test.cc
                LIBRARIES headrace_database_drivers)
endif()
