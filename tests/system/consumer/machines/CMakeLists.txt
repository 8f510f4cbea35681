# Links the compiled program OBJECT with an installed Headrace, as on another kind of MACHINE.
cmake_minimum_required(VERSION 3.25)
project(machines LANGUAGES CXX)

if(MACHINE STREQUAL "conan")
  # Conan's targets have the library itself in their link interface.
  set(leveldb_DIR ${PROJECT_BINARY_DIR})
  file(WRITE ${leveldb_DIR}/leveldbConfig.cmake "
    add_library(leveldb::leveldb INTERFACE IMPORTED)
    target_link_libraries(leveldb::leveldb INTERFACE leveldb)")
  find_package(headrace REQUIRED COMPONENTS static)
else()
  set(CMAKE_DISABLE_FIND_PACKAGE_leveldb ON)
  set(CMAKE_DISABLE_FIND_PACKAGE_ZLIB ON)
  set(ENV{PKG_CONFIG_LIBDIR} ${PROJECT_BINARY_DIR})
  find_package(headrace QUIET COMPONENTS static)
  if(headrace_FOUND)
    message(FATAL_ERROR "The static libraries were found without their dependencies")
  endif()
  find_package(headrace REQUIRED)
endif()

add_executable(program ${OBJECT})
set_target_properties(program PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(program PRIVATE headrace::node)
