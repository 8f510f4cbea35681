# The simulated world, shared by the property test and by the planted mistakes.
set(world window_world.cc window_nodes.cc window_faults.cc window_runs.cc)
add_library(flow_world OBJECT ${world})
headrace_groups(flow_world)
target_link_libraries(flow_world PUBLIC headrace_core_flow PRIVATE headrace_warnings)

headrace_test(unit_flow OPTIMIZED LABELS cpu SOURCES auto_marks_test.cc byte_window_test.cc item_list_test.cc
              marks_test.cc split_test.cc
              window_codec_test.cc window_cost_test.cc window_property_test.cc
              window_receiver_test.cc window_sender_test.cc LIBRARIES flow_world
              headrace_core_flow)

# Whether the tests find mistakes does not depend on how they were compiled.
if(HEADRACE_SANITIZE)
  return()
endif()

# flow_plant(NAME [CI] EXPECT... SOURCES files...): the world over sources with the mistake of
# plants/NAME.cmake; the test passes if the mistake is found. Sources take the place of those in
# the library; where a header is among them, everything that includes it is built again.
# The regular search runs the mistakes that lack the option CI.
add_library(flow_plant_main OBJECT plant_main.cc)
headrace_kind(flow_plant_main cold)
target_link_libraries(flow_plant_main PUBLIC headrace_core_flow PRIVATE headrace_warnings)

function(flow_plant name)
  cmake_parse_arguments(PLANT "CI" "" "EXPECT;SOURCES" ${ARGN})
  set(out ${CMAKE_CURRENT_BINARY_DIR}/plants/${name})
  list(TRANSFORM PLANT_SOURCES PREPEND core/flow/)
  set(plant ${CMAKE_CURRENT_SOURCE_DIR}/plants/${name}.cmake)
  list(TRANSFORM PLANT_SOURCES PREPEND ${out}/ OUTPUT_VARIABLE planted)
  list(TRANSFORM PLANT_SOURCES PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
  add_custom_command(
    OUTPUT ${planted}
    COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} -DOUT=${out} -DPLANT=${plant}
            -P ${CMAKE_CURRENT_SOURCE_DIR}/plants/plant.cmake
    DEPENDS ${plant} ${CMAKE_CURRENT_SOURCE_DIR}/plants/plant.cmake ${originals})
  # So CI notices each mistake that no longer fits the sources.
  add_custom_target(flow_plant_${name}_sources DEPENDS ${planted})
  add_dependencies(optimized_tests flow_plant_${name}_sources)
  add_executable(flow_plant_${name} ${planted})
  add_dependencies(flow_plant_${name} flow_plant_${name}_sources)
  if(PLANT_SOURCES MATCHES "\\.h")
    target_sources(flow_plant_${name} PRIVATE plant_main.cc ${world})
    foreach(file window_receiver.cc window_refill.cc window_sender.cc)
      if(NOT core/flow/${file} IN_LIST PLANT_SOURCES)
        target_sources(flow_plant_${name} PRIVATE ${PROJECT_SOURCE_DIR}/core/flow/${file})
      endif()
    endforeach()
    target_include_directories(flow_plant_${name} BEFORE PRIVATE ${out})
    headrace_groups(flow_plant_${name} KIND cold)
  else()
    headrace_kind(flow_plant_${name} cold)
    target_sources(flow_plant_${name} PRIVATE $<TARGET_OBJECTS:flow_plant_main>
                                              $<TARGET_OBJECTS:flow_world>)
  endif()
  target_link_libraries(flow_plant_${name} PRIVATE headrace_core_flow)
  set(tier regular)
  if(PLANT_CI)
    set(tier ci)
  endif()
  headrace_add_test(flow_plant_${name} COMMAND flow_plant_${name} ${PLANT_EXPECT} LABELS plant cpu ${tier})
endfunction()

set(seeds caught 3000)
flow_plant(delta_credit EXPECT ${seeds}
           SOURCES window_receiver.h window_receiver.cc window_sender.cc)
flow_plant(latest_wins EXPECT ${seeds} SOURCES window_refill.cc window_sender.cc)
flow_plant(no_bounce EXPECT ${seeds} SOURCES item_list.h window_receiver.cc)
flow_plant(no_lost_numbers EXPECT ${seeds} SOURCES item_list.h window_receiver.cc)
flow_plant(no_tail_mark CI EXPECT ${seeds} SOURCES window_sender.cc)
flow_plant(no_held_list EXPECT ${seeds} SOURCES window_receiver.cc window_refill.cc)
flow_plant(no_repeat EXPECT ${seeds} SOURCES window_refill.cc)
flow_plant(no_sender_query EXPECT ${seeds} SOURCES window_sender.cc)
flow_plant(forgetful_sender EXPECT ${seeds} SOURCES window_sender.cc)
flow_plant(take_late EXPECT ${seeds} SOURCES item_list.h window_receiver.cc)
flow_plant(reset_answering EXPECT ${seeds} SOURCES window_receiver.cc window_refill.cc)
flow_plant(reserve_has_held EXPECT cost "slots used by four senders of two places"
           SOURCES window_refill.cc)
flow_plant(ask_only_at_zero EXPECT cost "messages an item, one busy sender beside three idle"
           SOURCES window_refill.cc)
flow_plant(grant_each_end EXPECT cost "messages an item at a quarter of the load"
           SOURCES window_refill.cc)
flow_plant(no_probe CI EXPECT cost "slots used beside a lane that swallows" SOURCES window_refill.cc)
