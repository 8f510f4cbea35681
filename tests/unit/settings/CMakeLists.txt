headrace_test(unit_settings LABELS cpu
  SOURCES keepers.cc settings_table_test.cc shared_settings_test.cc convergence_test.cc
  LIBRARIES headrace_core_settings)
