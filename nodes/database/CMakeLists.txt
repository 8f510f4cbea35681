# The relay for somebody else's database. No library that is installed needs it, so the program and the
# Python module add this folder. Only the program has the drivers: Python brings its own connections.
find_package(nlohmann_json REQUIRED)

add_library(headrace_database STATIC connection.cc delivery.cc file_watch.cc item.cc lease.cc
            row_updater.cc reader.cc relay.cc row_sql.cc schema.cc secret_file.cc survey.cc typed_json.cc url.cc
            table_report.cc watchdog.cc workflow_lines.cc)
headrace_groups(headrace_database)
target_link_libraries(headrace_database
  PUBLIC headrace::node PRIVATE nlohmann_json::nlohmann_json PkgConfig::libsodium headrace_warnings)

if(HEADRACE_TOOLS)
  headrace_pkg_config(libpq libpq>=14)
  headrace_pkg_config(sqlite3 sqlite3>=3.35)
  add_library(headrace_database_drivers STATIC drivers.cc postgresql.cc sqlite.cc)
  headrace_groups(headrace_database_drivers)
  target_link_libraries(headrace_database_drivers
    PUBLIC headrace_database PRIVATE PkgConfig::libpq PkgConfig::sqlite3 headrace_warnings)
endif()
