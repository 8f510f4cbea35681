# The web console. Its routes call the logic of the command line, so both are one library and one
# unit of the build. tools/cli/CMakeLists.txt includes this file, and compiles `console_sources`.
file(GLOB console_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.cc)

find_file(HEADRACE_CHART_JS chart.min.js PATH_SUFFIXES share/javascript/chart.js REQUIRED
  DOC "The file chart.min.js of Chart.js 3")
set(web ${CMAKE_CURRENT_LIST_DIR}/web)
file(GLOB_RECURSE web_names CONFIGURE_DEPENDS RELATIVE ${web} ${web}/*)
list(TRANSFORM web_names PREPEND ${web}/ OUTPUT_VARIABLE web_paths)
list(JOIN web_names "," web_names)
add_custom_command(OUTPUT web_files.cc
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=web_files.cc -DWEB=${web} -DFILES=${web_names}
    -DCHART_JS=${HEADRACE_CHART_JS} -P ${CMAKE_CURRENT_LIST_DIR}/embed.cmake
  DEPENDS ${web_paths} ${HEADRACE_CHART_JS} ${CMAKE_CURRENT_LIST_DIR}/embed.cmake
  COMMENT "Embedding the files of the console"
  VERBATIM)
# A unit of its own, so that a change to the page does not recompile the command line.
add_library(headrace_console_files STATIC web_files.cc)
