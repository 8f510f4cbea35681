add_library(outbox_world OBJECT stream_world.cc)
target_link_libraries(outbox_world PUBLIC headrace_core_outbox PRIVATE headrace_warnings)
headrace_kind(outbox_world cold)
headrace_test(unit_outbox LABELS cpu SOURCES recent_ids_test.cc replay_test.cc stream_test.cc LIBRARIES outbox_world headrace_core_outbox)
if(HEADRACE_SANITIZE)
  return()
endif()

# The same world over sources into which plants.py has put each tempting mistake, behind a switch.
file(GLOB originals ${PROJECT_SOURCE_DIR}/core/outbox/*.cc)
add_custom_command(OUTPUT planted.cc DEPENDS plants.py ${originals}
  COMMAND ${HEADRACE_SCRIPT} ${CMAKE_CURRENT_SOURCE_DIR}/plants.py ${PROJECT_SOURCE_DIR} planted.cc)
add_executable(outbox_plants planted.cc)
headrace_kind(outbox_plants cold)
target_link_libraries(outbox_plants PRIVATE outbox_world)
headrace_add_test(outbox_plants COMMAND outbox_plants LABELS plant cpu ci)
