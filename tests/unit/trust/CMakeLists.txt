headrace_test(unit_trust
  SOURCES certificate_test.cc credential_test.cc revocations_test.cc
  LIBRARIES headrace_core_trust)
