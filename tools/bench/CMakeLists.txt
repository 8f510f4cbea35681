# The program headrace-bench, which `headrace bench` executes. Its measurements are a library, for the tests.
find_package(nlohmann_json CONFIG REQUIRED)
headrace_pkg_config(libcurl libcurl>=7.85)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
file(GLOB command_sources CONFIGURE_DEPENDS command/*.cc)
list(REMOVE_ITEM sources ${command_sources} ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)

# The programs of `--python` and of the other systems are part of the binary, as C++ strings.
file(GLOB_RECURSE programs CONFIGURE_DEPENDS *.py *.c)
foreach(source IN LISTS programs)
  get_filename_component(name ${source} NAME_WE)
  file(READ ${source} program)
  file(CONFIGURE OUTPUT generated/tools/bench/${name}_program.h @ONLY CONTENT
       "namespace @name@ {\ninline constexpr const char* kProgram = R\"python(@program@)python\";\n}\n")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
endforeach()

add_library(headrace_bench STATIC ${sources})
headrace_groups(headrace_bench)
target_include_directories(headrace_bench
  PUBLIC ${PROJECT_SOURCE_DIR} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
target_link_libraries(headrace_bench
  PUBLIC headrace::node headrace::client nlohmann_json::nlohmann_json
  PRIVATE headrace_warnings headrace_database_drivers PkgConfig::libsodium PkgConfig::libzmq leveldb::leveldb
          Threads::Threads)

add_library(headrace_bench_command STATIC ${command_sources})
headrace_groups(headrace_bench_command KIND cold)
target_link_libraries(headrace_bench_command
  PUBLIC headrace_bench headrace_cli_parts PRIVATE PkgConfig::libcurl headrace_warnings)

add_executable(headrace-bench main.cc)
headrace_kind(headrace-bench hot)
headrace_hot_objects_first(headrace-bench headrace_bench headrace_database)
target_link_libraries(headrace-bench PRIVATE headrace_bench_command headrace_warnings)
add_dependencies(headrace_cli headrace-bench)
if(SKBUILD)
  install(TARGETS headrace-bench RUNTIME DESTINATION ${SKBUILD_SCRIPTS_DIR} COMPONENT python EXCLUDE_FROM_ALL)
endif()
