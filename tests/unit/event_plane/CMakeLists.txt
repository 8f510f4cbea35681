set(sources delivery_test.cc evaluator_test.cc group_test.cc host_lock_test.cc latest_test.cc loss_test.cc
            overflow_test.cc queue_test.cc registration_test.cc request_test.cc room_test.cc shortcut_test.cc
            slow_test.cc system_test.cc threads_test.cc)
if(NOT HEADRACE_SANITIZE MATCHES "thread")
  # One thread and many bytes: four minutes that could find nothing.
  list(APPEND sources payload_property_test.cc payload_test.cc)
endif()
headrace_test(unit_event_plane SOURCES ${sources} ALONE payload_test.cc room_test.cc slow_test.cc
  LIBRARIES headrace_core_event headrace_core_value)
# The plane alone, without the sockets and threads of a node.
target_sources(test_unit_event_plane
               PRIVATE ${PROJECT_SOURCE_DIR}/nodes/events/evaluators.cc
                       ${PROJECT_SOURCE_DIR}/nodes/events/event_plane.cc
                       ${PROJECT_SOURCE_DIR}/nodes/events/event_plane_callbacks.cc
                       ${PROJECT_SOURCE_DIR}/nodes/events/event_plane_loop.cc
                       ${PROJECT_SOURCE_DIR}/nodes/events/event_plane_requests.cc
                       ${PROJECT_SOURCE_DIR}/nodes/threads/lead.cc
                       ${PROJECT_SOURCE_DIR}/nodes/events/waits.cc
                       ${PROJECT_SOURCE_DIR}/transport/thread.cc)
target_include_directories(test_unit_event_plane PRIVATE ${PROJECT_SOURCE_DIR})
