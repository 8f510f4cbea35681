headrace_test(unit_value LABELS cpu SOURCES value_test.cc params_test.cc value_codec_test.cc
              LIBRARIES headrace_core_value)
