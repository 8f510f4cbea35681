headrace_test(unit_member LABELS cpu
  SOURCES advert_edit_test.cc adverts_test.cc codec_test.cc formulas_test.cc cluster.cc cluster_test.cc
          convergence_test.cc heard_of_test.cc identity_test.cc joining_test.cc prober_test.cc
          reminders_test.cc table_test.cc
  ALONE formulas_test.cc table_test.cc
  LIBRARIES headrace_core_member)
