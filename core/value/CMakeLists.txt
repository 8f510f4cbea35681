headrace_part(value SOURCES params.cc value.cc value_codec.cc DEPENDS base wire)
set_source_files_properties(value_codec.cc PROPERTIES COMPILE_DEFINITIONS MSGPACK_NO_BOOST)
