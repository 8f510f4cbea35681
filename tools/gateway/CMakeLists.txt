# `headrace gateway`. It calls the logic of the command line, but is a library of its own, because its speed matters.
find_package(Boost 1.74 CONFIG REQUIRED)  # The headers of Asio.
find_package(OpenSSL 3.0 REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cc http/*.cc)
add_library(headrace_gateway STATIC ${sources})
# The server needs Asio and OpenSSL, and the routes need JSON and the node, so the two units share few headers.
headrace_groups(headrace_gateway APART connection.cc connection_socket.cc server.cc)
target_compile_definitions(headrace_gateway PRIVATE HEADRACE_VERSION="${PROJECT_VERSION}")
target_include_directories(headrace_gateway PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
target_link_libraries(headrace_gateway
  PUBLIC headrace_cli_parts
  PRIVATE Boost::headers OpenSSL::SSL PkgConfig::libsodium headrace_warnings)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS openapi.json)
file(READ openapi.json openapi)
file(CONFIGURE OUTPUT generated/tools/gateway/openapi_template.h @ONLY CONTENT [[
#pragma once
inline constexpr const char* kOpenApiTemplate = R"openapi(@openapi@)openapi";
]])
