set(sources delivery_test.cc evaluator_test.cc group_test.cc host_lock_test.cc latest_test.cc loss_test.cc
            overflow_test.cc queue_test.cc registration_test.cc request_test.cc room_test.cc shortcut_test.cc
            slow_test.cc system_test.cc threads_test.cc)
if(NOT HEADRACE_SANITIZE MATCHES "thread")
  # One thread and many bytes: four minutes that could find nothing.
  list(APPEND sources latest_again_test.cc payload_property_test.cc payload_test.cc)
endif()
headrace_test(unit_event_plane REGULAR_CASES LABELS ci TIMEOUT 900 COST 100
  SOURCES ${sources} ALONE payload_test.cc room_test.cc slow_test.cc
  LIBRARIES headrace::node)
