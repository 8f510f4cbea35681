headrace_test(unit_client SOURCES add_order_test.cc client_test.cc event_queue_test.cc follow_node_test.cc joined_adds_test.cc owner_test.cc wait_cause_test.cc LIBRARIES headrace::client)
