headrace_part(base SOURCES c1_controls.cc check.cc error.cc ids.cc invariant.cc metric_list.cc name.cc name_index.cc random.cc shares.cc time.cc utf8.cc version.cc words.cc
  PRIVATE_LIBRARIES PkgConfig::libsodium)
target_include_directories(headrace_core_base PUBLIC "$<BUILD_INTERFACE:${HEADRACE_INCLUDES};${PROJECT_BINARY_DIR}/old_names/${HEADRACE_OLD_NAMES}>"
  $<INSTALL_INTERFACE:include> $<INSTALL_INTERFACE:include/${HEADRACE_OLD_NAMES}>)
