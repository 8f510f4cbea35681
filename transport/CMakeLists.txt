file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
add_library(headrace_transport STATIC ${sources})
headrace_groups(headrace_transport)
add_library(headrace::transport ALIAS headrace_transport)
set_target_properties(headrace_transport PROPERTIES EXPORT_NAME transport)
target_link_libraries(headrace_transport PUBLIC headrace_core_base headrace_core_trust headrace_core_wire PkgConfig::libzmq
                      PRIVATE headrace_warnings)
