headrace_test(unit_job REGULAR_CASES LABELS cpu COST 60
  SOURCES record_test.cc owner_world.cc owner_add_test.cc owner_end_test.cc owner_return_test.cc
    intake_test.cc queues_test.cc owner_store_test.cc owner_bounds_test.cc owner_change_test.cc
    owner_amend_test.cc mend_test.cc many_keys_test.cc delayed_order_test.cc options_test.cc
    hour_count_test.cc topic_list_test.cc terms_codec_test.cc supervision_test.cc broken_worker_test.cc
    tag_index_test.cc
    deliveries_test.cc failure_hooks_test.cc owner_parts.cc owner_tables_test.cc owner_lifecycle_test.cc owner_workers_test.cc
    staging_test.cc late_keys_test.cc
  LIBRARIES headrace_core_job)
