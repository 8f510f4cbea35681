# Uses a node from outside: what the command line and short scripts need.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
add_library(headrace_client STATIC ${sources})
headrace_groups(headrace_client)
add_library(headrace::client ALIAS headrace_client)
target_link_libraries(headrace_client PUBLIC headrace::node headrace::transport headrace_core_client headrace_core_event headrace_core_job headrace_core_settings
                      headrace_core_topic headrace_core_value headrace_core_wire Threads::Threads PRIVATE headrace_warnings)
