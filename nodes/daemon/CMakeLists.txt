# What the program `headrace node` adds to a node: kept registrations and their actions. No library
# that is installed needs it, so tools/ adds this folder.
find_package(nlohmann_json REQUIRED)
find_path(HEADRACE_TOML toml++/toml.h REQUIRED)  # headers only
headrace_pkg_config(libcurl libcurl>=7.85)
headrace_pkg_config(httplib cpp-httplib>=0.11)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_library(headrace_daemon STATIC ${sources})
# httplib.h brings the macros of OpenSSL and of the resolver, which other sources must not see.
headrace_groups(headrace_daemon KIND cold ALONE http_server.cc)
target_include_directories(headrace_daemon PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_daemon
  PUBLIC headrace::node headrace::client headrace_database_drivers nlohmann_json::nlohmann_json
  PRIVATE PkgConfig::httplib PkgConfig::libcurl headrace_warnings)
