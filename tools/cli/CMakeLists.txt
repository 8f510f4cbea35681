# The program `headrace`. Its parts are a library, so that tests can look at them.
find_package(Boost 1.74 CONFIG REQUIRED COMPONENTS program_options)
find_package(nlohmann_json CONFIG REQUIRED)
# libunistring has no file for pkg-config.
find_path(HEADRACE_UNISTRING_HEADERS uninorm.h REQUIRED)
find_library(HEADRACE_UNISTRING unistring REQUIRED)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
include(../console/CMakeLists.txt)
add_library(headrace_cli_parts STATIC ${sources} ${console_sources})
headrace_groups(headrace_cli_parts KIND cold)
target_compile_definitions(headrace_cli_parts PRIVATE HEADRACE_VERSION="${PROJECT_VERSION}")
target_include_directories(headrace_cli_parts PUBLIC ${PROJECT_SOURCE_DIR} PRIVATE ${HEADRACE_UNISTRING_HEADERS})
target_link_libraries(headrace_cli_parts
  PUBLIC headrace_daemon headrace::client headrace::node Boost::program_options nlohmann_json::nlohmann_json
  PRIVATE headrace_console_files PkgConfig::libsodium ${HEADRACE_UNISTRING} headrace_warnings)

add_executable(headrace_cli main.cc)
headrace_kind(headrace_cli hot)
headrace_hot_objects_first(headrace_cli headrace_database headrace_gateway)
set_target_properties(headrace_cli PROPERTIES OUTPUT_NAME headrace)
target_link_libraries(headrace_cli PRIVATE headrace_gateway headrace_cli_parts headrace_warnings)
if(SKBUILD)
  install(TARGETS headrace_cli RUNTIME DESTINATION ${SKBUILD_SCRIPTS_DIR} COMPONENT python EXCLUDE_FROM_ALL)
  add_dependencies(python_package headrace_cli)
endif()
