# find_package(headrace [COMPONENTS shared static database]). docs/reference/cpp.md lists the targets.
# A missing dependency is never an error here, because the shared libraries need no development package.
cmake_policy(VERSION 3.16...3.25)

# Imports the static libraries in `file`. Without one of the `needed` targets, the `names` stand for `shared` instead.
function(headrace_import file names shared needed)
  list(GET names 0 first)
  if(TARGET headrace::${first})
    return()
  endif()
  foreach(dependency IN LISTS needed)
    if(NOT TARGET ${dependency})
      if(NOT headrace_FIND_QUIETLY AND NOT dependency MATCHES "^headrace::")
        message(STATUS "headrace::${first} uses the shared library, because ${dependency} was not found")
      endif()
      foreach(name IN LISTS names)
        add_library(headrace::${name} INTERFACE IMPORTED)
        target_link_libraries(headrace::${name} INTERFACE headrace::${shared})
      endforeach()
      return()
    endif()
  endforeach()
  include("${CMAKE_CURRENT_LIST_DIR}/${file}.cmake")
endfunction()

include("${CMAKE_CURRENT_LIST_DIR}/headraceShared.cmake")
set(headrace_needed Threads::Threads leveldb::leveldb PkgConfig::libzmq PkgConfig::libsodium PkgConfig::absl_time ZLIB::ZLIB)
if(CMAKE_CXX_COMPILER_LOADED OR CMAKE_C_COMPILER_LOADED)  # Otherwise the search for Threads is an error.
  set(headrace_find_mode QUIET)
  include("${CMAKE_CURRENT_LIST_DIR}/dependencies.cmake")
  unset(headrace_find_mode)
endif()
headrace_import(headraceTargets "node;client;core;transport" shared "${headrace_needed}")
# The shared component must not stand in beside the static node, because a program would have two copies of Headrace.
if(TARGET headrace::database_shared
   AND (NOT TARGET headrace::core_base OR (TARGET PkgConfig::libpq AND TARGET PkgConfig::sqlite3)))
  headrace_import(headraceDatabase database database_shared headrace::core_base)
endif()

foreach(headrace_component IN LISTS headrace_FIND_COMPONENTS)
  string(REPLACE static core_base headrace_target headrace::${headrace_component})
  if(TARGET ${headrace_target})
    set(headrace_${headrace_component}_FOUND TRUE)
  elseif(headrace_FIND_REQUIRED_${headrace_component})
    set(headrace_FOUND FALSE)
    set(headrace_NOT_FOUND_MESSAGE "The component ${headrace_component} was not built, or a library that it needs is missing.")
  endif()
endforeach()
