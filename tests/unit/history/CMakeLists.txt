if(NOT TARGET headrace_daemon)
  return()
endif()
headrace_test(unit_history
  SOURCES history_test.cc ${PROJECT_SOURCE_DIR}/tools/console/history_series.cc
          ${PROJECT_SOURCE_DIR}/tools/console/known_histories.cc
  LIBRARIES headrace_daemon headrace_core_engine)
