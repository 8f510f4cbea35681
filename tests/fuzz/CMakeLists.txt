option(HEADRACE_FUZZ "Build the fuzzers as such (preset fuzz: clang and its libFuzzer)" OFF)

# Without HEADRACE_FUZZ, one program replays the corpora of all fuzzers. The fuzzers share most of their headers and
# libraries, so one unit and one link take a fraction of the time.
if(NOT HEADRACE_FUZZ)
  add_executable(fuzz_replay replay_main.cc)
  target_link_libraries(fuzz_replay PRIVATE headrace_warnings)
endif()

# headrace_fuzz(NAME [SOURCES ...] LIBRARIES ...): with HEADRACE_FUZZ, the fuzzer fuzz_NAME from NAME_fuzz.cc.
# Otherwise, a test of that name, which replays corpus/NAME.
function(headrace_fuzz name)
  cmake_parse_arguments(FUZZ "" "" "SOURCES;LIBRARIES" ${ARGN})
  if(HEADRACE_FUZZ)
    add_executable(fuzz_${name} ${name}_fuzz.cc ${FUZZ_SOURCES})
    target_link_libraries(fuzz_${name} PRIVATE headrace_warnings ${FUZZ_LIBRARIES})
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    return()
  endif()
  target_sources(fuzz_replay PRIVATE ${FUZZ_SOURCES})
  target_link_libraries(fuzz_replay PRIVATE ${FUZZ_LIBRARIES})
  string(APPEND fuzzers "#define LLVMFuzzerTestOneInput fuzz_${name}\n#include \"tests/fuzz/${name}_fuzz.cc\"\n"
                        "#undef LLVMFuzzerTestOneInput\n")
  set(fuzzers ${fuzzers} PARENT_SCOPE)
  set(table "${table}  {\"${name}\", fuzz_${name}}," PARENT_SCOPE)
  headrace_add_test(fuzz_${name} COMMAND fuzz_replay ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}
                    LABELS ci cpu sanitized)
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
  set(body_readers gateway/bodies.cc gateway/body_limits.cc gateway/fields.cc cli/jobs/job_of_line.cc
      cli/jobs/json_records.cc)
  list(TRANSFORM body_readers PREPEND ${PROJECT_SOURCE_DIR}/tools/)
  headrace_fuzz(gateway_body SOURCES ${body_readers} LIBRARIES headrace_daemon)
  headrace_fuzz(command_syntax LIBRARIES headrace_daemon)
endif()
if(TARGET headrace_database)
  headrace_fuzz(database_row LIBRARIES headrace_database)
  headrace_fuzz(secret_file LIBRARIES headrace_database)
endif()
headrace_fuzz(array_form LIBRARIES headrace_node)
headrace_fuzz(job_options LIBRARIES headrace_core_call)
# These fuzzers compile the few files that they need, because the command line is one large unit.
headrace_fuzz(json_records SOURCES ${PROJECT_SOURCE_DIR}/tools/cli/jobs/json_records.cc LIBRARIES headrace_core_call)
headrace_fuzz(error_pattern SOURCES ${PROJECT_SOURCE_DIR}/tools/console/error_pattern.cc LIBRARIES headrace_core_call)
headrace_fuzz(trust
  SOURCES ${PROJECT_SOURCE_DIR}/tools/cli/security/pairing_code.cc ${PROJECT_SOURCE_DIR}/tools/cli/security/pairing_message.cc
          ${PROJECT_SOURCE_DIR}/tools/cli/security/authority_text.cc
  LIBRARIES headrace_node PkgConfig::libsodium)

if(NOT HEADRACE_FUZZ)
  file(CONFIGURE OUTPUT fuzzers.cc CONTENT [[
@fuzzers@
#include "tests/fuzz/fuzzers.h"
const std::map<std::string, Fuzzer> kFuzzers{@table@};
]])
  target_sources(fuzz_replay PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/fuzzers.cc)
  headrace_groups(fuzz_replay KIND cold APART fuzzers.cc replay_main.cc)
endif()
