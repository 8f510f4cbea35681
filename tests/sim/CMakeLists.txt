# The simulator: many seeds of each scenario, and proof that each checker can fail.
if(NOT TARGET headrace_sim_core)
  return()
endif()

function(headrace_seeds name)
  headrace_add_test(${name} COMMAND ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/seeds.py $<TARGET_FILE:headrace-sim>
                    ${ARGN} NEEDS headrace-sim)
endfunction()
if(HEADRACE_SANITIZE)  # A seed takes twenty times as long here.
  headrace_seeds(sim_few_seeds --fixed 2 LABELS cpu sanitized regular COST 60)
  return()
elseif(HEADRACE_QUICK)
  headrace_seeds(sim_few_seeds --fixed 1 LABELS cpu COST 60)
endif()
headrace_seeds(sim_seeds --fixed 20 LABELS cpu seeds COST 500)

# These tests check the simulator itself, and not the product.
headrace_test(sim OPTIMIZED LABELS cpu regular COST 100
  SOURCES client_ledger_test.cc clients_test.cc durable_test.cc durable_start_test.cc leaves_test.cc ledger_test.cc
          plants_test.cc raft_test.cc replica_sets_test.cc scenarios_test.cc schedules_test.cc travel_test.cc
          workflows_test.cc
  LIBRARIES headrace_sim_core headrace_sim_replicas)
headrace_test(sim_members OPTIMIZED LABELS cpu ci SOURCES members_test.cc LIBRARIES headrace_sim_members)

headrace_add_test(sim_members_json COMMAND headrace-sim --scenario one-crash --members 20 --json
                  PRINTS "\"trace_hash\": \"[0-9a-f]+\"")
headrace_add_test(sim_members_usage COMMAND headrace-sim --scenario one-crash --members 20000
                  PRINTS "between 10 and 10000")
headrace_add_test(sim_list COMMAND headrace-sim --list PRINTS "owner-crash +owners are killed")
headrace_add_test(sim_repeats COMMAND headrace-sim --scenario steady --seed 3 --jobs 20 PRINTS "trace hash: [0-9a-f]+")
headrace_add_test(sim_usage COMMAND headrace-sim --scenario nowhere PRINTS "no scenario 'nowhere'")

# The scenario `raft` over a copy of core/replica with planted mistakes. The program is built only
# on request. The test checks that each mistake still fits the source.
set(plant ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/replica_plants.py ${PROJECT_SOURCE_DIR})
file(GLOB originals ${PROJECT_SOURCE_DIR}/core/replica/*.cc)
add_custom_command(OUTPUT planted.cc DEPENDS replica_plants.py ${originals} COMMAND ${plant} planted.cc)
add_executable(replica_plants EXCLUDE_FROM_ALL planted.cc)
target_link_libraries(replica_plants PRIVATE headrace_sim_replicas)
headrace_add_test(replica_plants_fit COMMAND ${plant} /dev/null)
