find_package(rapidcheck REQUIRED)

add_library(headrace_test_fault_env STATIC fault_env.cc)
target_link_libraries(headrace_test_fault_env PUBLIC headrace_core_store leveldb::leveldb
                      PRIVATE headrace_warnings)

headrace_test(unit_store LABELS seeded
  SOURCES agreement_test.cc backup_test.cc batch_test.cc compaction_test.cc
          directory_test.cc file_check_test.cc file_watch_test.cc keys_test.cc
          leveldb_store_test.cc
          live_check_test.cc log_records_test.cc memory_store_test.cc meta_test.cc reclaimer_test.cc
          record_test.cc repair_test.cc space_test.cc
  LIBRARIES headrace_core_store headrace_test_fault_env rapidcheck)
