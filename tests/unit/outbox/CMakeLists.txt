add_library(outbox_world OBJECT stream_world.cc)
target_link_libraries(outbox_world PUBLIC headrace_core_outbox PRIVATE headrace_warnings)
headrace_kind(outbox_world cold)
headrace_test(unit_outbox SOURCES recent_ids_test.cc stream_test.cc LIBRARIES outbox_world headrace_core_outbox)
if(HEADRACE_SANITIZE)
  return()
endif()

# The same world over sources into which plants.py has put each tempting mistake, behind a switch.
find_program(HEADRACE_PYTHON3 python3 REQUIRED)
file(GLOB originals ${PROJECT_SOURCE_DIR}/core/outbox/*.cc)
add_custom_command(OUTPUT planted.cc DEPENDS plants.py ${originals}
  COMMAND ${HEADRACE_PYTHON3} -B ${CMAKE_CURRENT_SOURCE_DIR}/plants.py ${PROJECT_SOURCE_DIR} planted.cc)
add_executable(outbox_plants planted.cc)
headrace_kind(outbox_plants cold)
target_link_libraries(outbox_plants PRIVATE outbox_world)
add_test(NAME outbox_plants COMMAND outbox_plants)
set_tests_properties(outbox_plants PROPERTIES LABELS plant TIMEOUT 300)
