if(NOT TARGET headrace_daemon)
  return()
endif()
# The test compiles its two files of the command line, so that CI need not compile that large unit with the sanitizers.
headrace_test(unit_daemon
  SOURCES action_runner_test.cc actions_test.cc child_process_test.cc command_environment_test.cc fan_out_test.cc
          http_server_test.cc kept_rows_test.cc mail_message_test.cc node_file_test.cc proxy_test.cc secrets_test.cc
          key_values_test.cc smtp_talk_test.cc status_syncs_test.cc status_test.cc transfer_test.cc value_template_test.cc
          retirement_test.cc ${PROJECT_SOURCE_DIR}/tools/cli/cluster/host_control.cc
          ${PROJECT_SOURCE_DIR}/tools/cli/cluster/host_load.cc
  LIBRARIES headrace_daemon headrace::client headrace_core_store)
