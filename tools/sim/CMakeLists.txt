# The simulator: whole nodes in a virtual world. The library is for the tests too.
find_package(Boost REQUIRED COMPONENTS program_options)
find_package(nlohmann_json REQUIRED)
add_library(headrace_sim_trace STATIC trace.cc)
target_include_directories(headrace_sim_trace PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_sim_trace PUBLIC headrace_core_base PRIVATE headrace_warnings)
add_subdirectory(members)

set(durable_sources durable_faults.cc durable_ledger.cc durable_programs.cc durable_start.cc durable_verdict.cc story.cc
  ledger_travel.cc workload_travel.cc schedule_ledger.cc schedule_programs.cc)
add_library(headrace_sim_core STATIC
  describe.cc event_ledger.cc event_workload.cc faults.cc ledger.cc machine.cc machine_actions.cc machine_disk.cc
  machine_events.cc network.cc plan.cc plane.cc scenario.cc shadow.cc shared_records.cc workload.cc
  ledger_runs.cc workload_queues.cc workload_records.cc world.cc machine_durable.cc ${durable_sources})
headrace_groups(headrace_sim_core APART ${durable_sources})
target_include_directories(headrace_sim_core PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(headrace_sim_core PUBLIC headrace_core_peer headrace_sim_trace PRIVATE headrace_warnings)

add_executable(headrace-sim main.cc)
target_link_libraries(headrace-sim PRIVATE headrace_sim_core headrace_sim_members headrace_warnings
                      Boost::program_options nlohmann_json::nlohmann_json)
target_compile_definitions(headrace-sim PRIVATE HEADRACE_VERSION="${PROJECT_VERSION}")
