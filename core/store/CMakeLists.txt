file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
headrace_part(store SOURCES ${sources} APART leveldb_snapshot.cc DEPENDS base PRIVATE_LIBRARIES leveldb::leveldb ZLIB::ZLIB)
