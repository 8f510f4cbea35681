headrace_test(unit_wire LABELS cpu SOURCES beacon_test.cc blob_test.cc claims_test.cc codec_test.cc event_test.cc
              LIBRARIES headrace_core_wire)
# msgpack-cxx is the second opinion on our codec.
set_source_files_properties(claims_test.cc codec_test.cc PROPERTIES COMPILE_DEFINITIONS MSGPACK_NO_BOOST)
# At -Og, g++ 12 takes msgpack's own operator new and free() for a mismatch.
target_compile_options(test_unit_wire PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
