headrace_part(base SOURCES c1_controls.cc check.cc digest.cc error.cc ids.cc invariant.cc metric_list.cc name.cc name_index.cc random.cc shares.cc time.cc utf8.cc version.cc words.cc
  PRIVATE_LIBRARIES PkgConfig::libsodium)
target_include_directories(headrace_core_base PUBLIC "$<BUILD_INTERFACE:${HEADRACE_INCLUDES}>"
  $<INSTALL_INTERFACE:include>)
