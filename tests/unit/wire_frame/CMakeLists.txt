headrace_test(unit_wire_frame LABELS cpu SOURCES frame_test.cc LIBRARIES headrace_core_wire)
