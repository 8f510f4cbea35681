# The simulator: whole nodes in a virtual world. The library is for the tests too.
find_package(Boost CONFIG REQUIRED COMPONENTS program_options)
find_package(nlohmann_json CONFIG REQUIRED)
add_library(headrace_sim_trace STATIC trace.cc)
target_include_directories(headrace_sim_trace PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_sim_trace PUBLIC headrace_core_base PRIVATE headrace_warnings)
add_subdirectory(members)
add_subdirectory(replicas)

file(GLOB sources CONFIGURE_DEPENDS *.cc checks/*.cc clients/*.cc machine/*.cc replica_set/*.cc workflows/*.cc
     workloads/*.cc)
list(FILTER sources EXCLUDE REGEX "/(main|trace)\\.cc$")
add_library(headrace_sim_core STATIC ${sources})
headrace_groups(headrace_sim_core)
target_include_directories(headrace_sim_core PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_sim_core PUBLIC headrace_core_client headrace_core_control headrace_core_peer headrace_core_replica
                      headrace_sim_trace Threads::Threads PRIVATE headrace_warnings)

add_executable(headrace-sim main.cc)
headrace_kind(headrace-sim cold)
target_link_libraries(headrace-sim PRIVATE headrace_sim_core headrace_sim_members headrace_sim_replicas headrace_warnings
                      Boost::program_options nlohmann_json::nlohmann_json)
target_compile_definitions(headrace-sim PRIVATE HEADRACE_VERSION="${PROJECT_VERSION}")
