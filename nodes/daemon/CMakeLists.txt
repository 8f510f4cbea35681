# What the program `headrace node` adds to a node: kept registrations and their actions. No library
# that is installed needs it, so tools/ adds this folder.
find_package(nlohmann_json REQUIRED)
headrace_pkg_config(libcurl libcurl>=7.85)
find_package(Boost 1.74 CONFIG REQUIRED)  # the headers of Beast

file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_library(headrace_daemon STATIC ${sources})
# Beast is slow to compile, so a change to another source should not compile it again.
headrace_groups(headrace_daemon KIND cold ALONE http_message.cc)
target_include_directories(headrace_daemon PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_daemon
  PUBLIC headrace::node headrace::client headrace_database_drivers nlohmann_json::nlohmann_json
  PRIVATE Boost::headers PkgConfig::libcurl ZLIB::ZLIB headrace_warnings)
