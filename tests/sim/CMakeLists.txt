# The program test_sim: the ordinary list of seeds, that each checker can fail, and, when asked for
# by its tag, a longer list.
if(TARGET headrace_sim_core)
  set(sim_sources durable_test.cc durable_start_test.cc ledger_test.cc plants_test.cc raft_test.cc replica_sets_test.cc scenarios_test.cc schedules_test.cc travel_test.cc)
  if(HEADRACE_SANITIZE)
    set(sim_sources scenarios_test.cc)  # No case of the other files runs there.
  endif()
  headrace_test(sim SOURCES ${sim_sources} LIBRARIES headrace_sim_core headrace_sim_replicas TIMEOUT 900
                SANITIZED "every promise holds in every scenario")
  add_test(NAME sim_seeds COMMAND test_sim "[seeds]")
  set_tests_properties(sim_seeds PROPERTIES LABELS seeds TIMEOUT 1800 COST 500)

  headrace_test(sim_members SOURCES members_test.cc LIBRARIES headrace_sim_members SANITIZED "in every scenario sixty*")
  add_test(NAME sim_members_json COMMAND headrace-sim --scenario one-crash --members 20 --json)
  set_tests_properties(sim_members_json PROPERTIES PASS_REGULAR_EXPRESSION "\"trace_hash\": \"[0-9a-f]+\"")
  add_test(NAME sim_members_usage COMMAND headrace-sim --scenario one-crash --members 20000)
  set_tests_properties(sim_members_usage PROPERTIES PASS_REGULAR_EXPRESSION "between 10 and 10000")

  # The scenario `raft` over a copy of core/replica with planted mistakes. The program is built only
  # on request. The test checks that each mistake still fits the source.
  find_program(HEADRACE_PYTHON3 python3 REQUIRED)
  set(plant ${HEADRACE_PYTHON3} -B ${CMAKE_CURRENT_SOURCE_DIR}/replica_plants.py ${PROJECT_SOURCE_DIR})
  file(GLOB originals ${PROJECT_SOURCE_DIR}/core/replica/*.cc)
  add_custom_command(OUTPUT planted.cc DEPENDS replica_plants.py ${originals} COMMAND ${plant} planted.cc)
  add_executable(replica_plants EXCLUDE_FROM_ALL planted.cc)
  target_link_libraries(replica_plants PRIVATE headrace_sim_replicas)
  add_test(NAME replica_plants_fit COMMAND ${plant} /dev/null)

  add_test(NAME sim_list COMMAND headrace-sim --list)
  set_tests_properties(sim_list PROPERTIES PASS_REGULAR_EXPRESSION "owner-crash +owners are killed")
  add_test(NAME sim_repeats COMMAND headrace-sim --scenario steady --seed 3 --jobs 20)
  set_tests_properties(sim_repeats PROPERTIES PASS_REGULAR_EXPRESSION "trace hash: [0-9a-f]+")
  add_test(NAME sim_usage COMMAND headrace-sim --scenario nowhere)
  set_tests_properties(sim_usage PROPERTIES PASS_REGULAR_EXPRESSION "no scenario 'nowhere'")
endif()
