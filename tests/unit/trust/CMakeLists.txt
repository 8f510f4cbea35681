headrace_test(unit_trust LABELS cpu
  SOURCES certificate_test.cc credential_test.cc revocations_test.cc
  LIBRARIES headrace_core_trust)
