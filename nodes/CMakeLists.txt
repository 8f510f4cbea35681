file(GLOB sources CONFIGURE_DEPENDS *.cc control/*.cc events/*.cc handlers/*.cc replica/*.cc runtime/*.cc
     shared_memory/*.cc storage/*.cc threads/*.cc trust/*.cc zones/*.cc)
# These sources form a second unit, which a program links only if it uses them.
file(GLOB optional CONFIGURE_DEPENDS json/*.cc typed/*.cc)
add_library(headrace_node STATIC ${sources} ${optional})
list(TRANSFORM optional REPLACE ".*/" "")
headrace_groups(headrace_node APART ${optional})
# Only the build reads these headers, so the users of an installed library do not need them.
find_package(nlohmann_json CONFIG REQUIRED)
target_include_directories(headrace_node SYSTEM PRIVATE
  $<TARGET_PROPERTY:nlohmann_json::nlohmann_json,INTERFACE_INCLUDE_DIRECTORIES>)
add_library(headrace::node ALIAS headrace_node)
target_link_libraries(headrace_node
  PUBLIC headrace_core_base headrace_core_calendar headrace_core_value headrace_core_topic headrace_core_flow headrace_core_store
         headrace_core_client headrace_core_control headrace_core_event headrace_core_job headrace_core_peer headrace_core_replica headrace_core_trust headrace_transport Threads::Threads
  PRIVATE PkgConfig::libsodium PkgConfig::absl_time headrace_warnings)

add_subdirectory(client)
