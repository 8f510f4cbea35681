# The web console. Its routes call the logic of the command line, so both are one library and one
# unit of the build. tools/cli/CMakeLists.txt includes this file, and compiles `console_sources`.
file(GLOB console_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.cc)
