option(HEADRACE_FUZZ "Build the fuzzers as such (preset fuzz: clang and its libFuzzer)" OFF)

add_library(fuzz_replay OBJECT EXCLUDE_FROM_ALL replay_main.cc)
target_link_libraries(fuzz_replay PRIVATE headrace_warnings)

# headrace_fuzz(NAME [SOURCES ...] LIBRARIES ...): fuzz_NAME from NAME_fuzz.cc. With HEADRACE_FUZZ a fuzzer; else a test that
# replays what lies in corpus/NAME.
function(headrace_fuzz name)
  cmake_parse_arguments(FUZZ "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_executable(fuzz_${name} ${name}_fuzz.cc ${FUZZ_SOURCES})
  target_link_libraries(fuzz_${name} PRIVATE headrace_warnings ${FUZZ_LIBRARIES})
  if(HEADRACE_FUZZ)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  else()
    target_link_libraries(fuzz_${name} PRIVATE fuzz_replay)
    headrace_kind(fuzz_${name} cold)
    headrace_add_test(fuzz_${name} COMMAND fuzz_${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}
                      LABELS ci cpu sanitized)
  endif()
endfunction()

headrace_fuzz(selector LIBRARIES headrace_core_selector)
headrace_fuzz(member SOURCES ${PROJECT_SOURCE_DIR}/tests/unit/member/cluster.cc LIBRARIES headrace_core_member)
headrace_fuzz(leaf LIBRARIES headrace_core_member)
headrace_fuzz(settings LIBRARIES headrace_core_settings)
headrace_fuzz(message LIBRARIES headrace_core_peer)
headrace_fuzz(rows LIBRARIES headrace_core_job_store headrace_core_context)
headrace_fuzz(queue LIBRARIES headrace_core_queue)
headrace_fuzz(outbox LIBRARIES headrace_core_outbox)
headrace_fuzz(replica LIBRARIES headrace_core_replica)
headrace_fuzz(unix_stream LIBRARIES headrace_transport)
headrace_fuzz(address LIBRARIES headrace_transport)
headrace_fuzz(words LIBRARIES headrace_core_base)
headrace_fuzz(calendar LIBRARIES headrace_core_calendar)
if(TARGET headrace_daemon)
  headrace_fuzz(node_file LIBRARIES headrace_daemon)
  headrace_fuzz(template LIBRARIES headrace_daemon)
  headrace_fuzz(http LIBRARIES headrace_daemon)
  headrace_fuzz(command_syntax LIBRARIES headrace_daemon)
endif()
if(TARGET headrace_database)
  headrace_fuzz(database_row LIBRARIES headrace_database)
  headrace_fuzz(secret_file LIBRARIES headrace_database)
endif()
headrace_fuzz(job_options LIBRARIES headrace_core_call)
# These fuzzers compile the few files that they need, because the command line is one large unit.
headrace_fuzz(json_records SOURCES ${PROJECT_SOURCE_DIR}/tools/cli/jobs/json_records.cc LIBRARIES headrace_core_call)
headrace_fuzz(error_pattern SOURCES ${PROJECT_SOURCE_DIR}/tools/console/error_pattern.cc LIBRARIES headrace_core_call)
headrace_fuzz(trust
  SOURCES ${PROJECT_SOURCE_DIR}/tools/cli/security/pairing_code.cc ${PROJECT_SOURCE_DIR}/tools/cli/security/pairing_message.cc
          ${PROJECT_SOURCE_DIR}/tools/cli/security/authority_text.cc
  LIBRARIES headrace_node PkgConfig::libsodium)
