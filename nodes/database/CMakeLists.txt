# The relay for somebody else's database. With its drivers, it is the optional component headrace::database.
# The Python module links no driver, because Python brings its own connections.
find_package(nlohmann_json CONFIG REQUIRED)

add_library(headrace_database STATIC connection.cc delivery.cc file_watch.cc item.cc lease.cc
            row_updater.cc reader.cc relay.cc row_sql.cc schema.cc secret_file.cc survey.cc typed_json.cc url.cc
            delays.cc destinations.cc table_report.cc watchdog.cc workflow_lines.cc)
headrace_groups(headrace_database)
target_link_libraries(headrace_database
  PUBLIC headrace::node PRIVATE nlohmann_json::nlohmann_json PkgConfig::libsodium headrace_warnings)

if(HEADRACE_TOOLS OR HEADRACE_DATABASE)
  add_library(headrace_database_drivers STATIC drivers.cc postgresql.cc sqlite.cc
              component/database_relay.cc component/outbox_table.cc component/written.cc)
  add_library(headrace::database ALIAS headrace_database_drivers)
  set_target_properties(headrace_database PROPERTIES EXPORT_NAME database_relay)
  set_target_properties(headrace_database_drivers PROPERTIES EXPORT_NAME database)
  headrace_groups(headrace_database_drivers)
  target_link_libraries(headrace_database_drivers
    PUBLIC headrace_database PRIVATE nlohmann_json::nlohmann_json PkgConfig::libsodium PkgConfig::libpq PkgConfig::sqlite3 headrace_warnings)
endif()
