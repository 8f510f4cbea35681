headrace_test(unit_peer REGULAR_CASES LABELS cpu ci COST 130
  SOURCES commit_gate_test.cc node_advert_test.cc peer_world.cc peer_test.cc ping_figures_test.cc
          client_test.cc fuzz_test.cc large_add_test.cc leaf_test.cc recovery/lease_test.cc lending_test.cc metrics_test.cc queue_test.cc schedule_test.cc settings_test.cc travel_test.cc
          schedule_clock_test.cc schedule_declarers_test.cc up_to_date_test.cc unmatched_test.cc
          add_order_test.cc joined_adds_test.cc restored_copy_test.cc
          move_order_test.cc steady_adds_test.cc travelling_ids_test.cc
          authorize_test.cc shares_test.cc hand_back_test.cc prefetch_test.cc recovery/unreachable_test.cc security_test.cc
          activity_test.cc set_moves_test.cc set_routing_test.cc
          succession/set_dissolution_test.cc succession/hand_over_order_test.cc succession/known_adds_test.cc
          succession/owed_work_test.cc succession/retirement_test.cc
          succession/unreadable_batch_test.cc
          worker_role_test.cc workflow_test.cc recovery/lost_stores_test.cc
          quick_jobs_test.cc lookup_test.cc progress_test.cc set_operations_test.cc
          recovery/forgotten_worker_test.cc recovery/slow_link_test.cc limited_places_test.cc other_version_test.cc
  ALONE settings_test.cc
  LIBRARIES headrace_core_peer)
