# The scenario `raft`: the replicas of one set, without the nodes that use them.
add_library(headrace_sim_replicas STATIC faults.cc host.cc ledger.cc run.cc world.cc)
headrace_groups(headrace_sim_replicas)
target_include_directories(headrace_sim_replicas PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_sim_replicas PUBLIC headrace_core_replica headrace_sim_trace
                      PRIVATE headrace_warnings)
