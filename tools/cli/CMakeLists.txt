# The program `headrace`. Its parts are a library, so that tests can look at them.
find_package(Boost 1.74 REQUIRED COMPONENTS program_options)
find_package(nlohmann_json REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
add_library(headrace_cli_parts STATIC ${sources})
headrace_groups(headrace_cli_parts APART job_add_command.cc members_command.cc register_command.cc settings_command.cc)
# It reads options and prints; optimized further, it only takes longer to compile.
target_compile_options(headrace_cli_parts PRIVATE $<$<CONFIG:Release>:-Og>)
target_compile_definitions(headrace_cli_parts PRIVATE HEADRACE_VERSION="${PROJECT_VERSION}")
target_include_directories(headrace_cli_parts PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_cli_parts
  PUBLIC headrace_daemon headrace::client headrace::node Boost::program_options nlohmann_json::nlohmann_json
  PRIVATE headrace_warnings)

add_executable(headrace_cli main.cc)
set_target_properties(headrace_cli PROPERTIES OUTPUT_NAME headrace)
target_link_libraries(headrace_cli PRIVATE headrace_cli_parts headrace_bench_command headrace_warnings)
