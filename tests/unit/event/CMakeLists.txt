headrace_test(unit_event LABELS cpu SOURCES event_machine_test.cc event_property_test.cc event_router_test.cc headers_test.cc
              local_registrations_test.cc open_requests_test.cc overflow_queue_test.cc registration_advert_test.cc
              registration_queue_test.cc retained_events_test.cc slow_watch_test.cc truth_table_test.cc
              APART event_machine_test.cc LIBRARIES headrace_core_event)
