headrace_test(unit_nodes LABELS ci
  SOURCES commit_thread_test.cc discovery_test.cc event_clock_test.cc format_test.cc identity_test.cc inbox_test.cc lead_test.cc links_test.cc member_news_test.cc notes_test.cc
          late_start_test.cc ../peer/peer_world.cc protection_test.cc read_thread_test.cc replica_moves_test.cc setup_test.cc supervisor_test.cc trust_files_test.cc verifier_test.cc workers_test.cc
  ALONE notes_test.cc
  LIBRARIES headrace::node leveldb::leveldb)
if(NOT HEADRACE_SANITIZE)
  headrace_test(unit_lead_pause OPTIMIZED SOURCES lead_pause_test.cc LIBRARIES headrace::node)
  headrace_add_test(lead_model COMMAND ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/lead_model.py LABELS cpu)
endif()
