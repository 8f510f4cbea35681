set(security_tests connections_test.cc certificate_exchange_test.cc early_error_test.cc local_users_test.cc secure_client_test.cc secure_test.cc
                   unix_socket_test.cc leaf_links_test.cc admission_queue_test.cc)
headrace_test(unit_transport SOURCES beacon_test.cc client_channel_test.cc endings_test.cc endpoint_test.cc file_limit_test.cc
              knocker_test.cc links_test.cc names_test.cc redial_test.cc thread_test.cc transport_test.cc
              waker_test.cc zones_test.cc ${security_tests} APART ${security_tests} LIBRARIES headrace::transport)
