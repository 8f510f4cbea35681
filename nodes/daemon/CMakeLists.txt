# What the program `headrace node` adds to a node. No library that is installed needs it.
find_package(Boost 1.74 CONFIG REQUIRED)  # the headers of Beast

# The HTTP endpoints and the notifications for systemd. The Python module links this library for `headrace worker`, so
# it must need nothing from headrace_daemon, whose libcurl would slow down every import.
file(GLOB service_sources CONFIGURE_DEPENDS http/*.cc service_manager.cc)
add_library(headrace_service STATIC ${service_sources})
# Beast is slow to compile, so a change to another source should not compile it again.
headrace_groups(headrace_service KIND cold ALONE http_message.cc)
if(CMAKE_BUILD_TYPE MATCHES "Rel" AND NOT HEADRACE_QUICK AND NOT HEADRACE_SANITIZE)
  # Each request to the gateway passes through this file.
  set_source_files_properties(http/http_message.cc PROPERTIES COMPILE_OPTIONS -O2 SKIP_PRECOMPILE_HEADERS ON)
endif()
target_include_directories(headrace_service PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_service PUBLIC headrace::node PRIVATE Boost::headers ZLIB::ZLIB headrace_warnings)
if(NOT HEADRACE_TOOLS)
  return()
endif()

# Kept registrations and their actions, and the status of a cluster.
find_package(nlohmann_json CONFIG REQUIRED)
headrace_pkg_config(libcurl libcurl>=7.85)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM sources ${service_sources})
add_library(headrace_daemon STATIC ${sources})
headrace_groups(headrace_daemon KIND cold)
target_link_libraries(headrace_daemon
  PUBLIC headrace_service headrace::client headrace_database_drivers nlohmann_json::nlohmann_json
  PRIVATE Boost::headers PkgConfig::libcurl ZLIB::ZLIB headrace_warnings)
