# What the libraries stand on. The build includes this file, and so does the package configuration of
# an installed tree, so that both find the same targets under the same names.
if(NOT DEFINED headrace_find_mode)
  set(headrace_find_mode REQUIRED)  # The package configuration sets QUIET.
endif()
find_package(Threads ${headrace_find_mode})
# LevelDB's own configuration comes first, because a project's Findleveldb.cmake may define no target.
find_package(leveldb CONFIG QUIET)
if(NOT TARGET leveldb::leveldb)
  find_package(leveldb ${headrace_find_mode})
endif()
find_package(PkgConfig ${headrace_find_mode})
# Defines the target PkgConfig::NAME. pkg-config is asked each time, because CMake orders the -isystem flags differently
# when it takes them from its cache, and a second configuration would then recompile every source that uses them.
macro(headrace_pkg_config name module)
  unset(${name}_FOUND CACHE)
  if(PKG_CONFIG_FOUND)
    pkg_check_modules(${name} ${headrace_find_mode} IMPORTED_TARGET ${module})
  endif()
endmacro()
headrace_pkg_config(libzmq libzmq>=4.3)
headrace_pkg_config(libsodium libsodium)
headrace_pkg_config(absl_time absl_time)
find_package(ZLIB ${headrace_find_mode})
if(HEADRACE_TOOLS OR HEADRACE_DATABASE OR "database" IN_LIST headrace_FIND_COMPONENTS)
  headrace_pkg_config(libpq libpq>=14)
  headrace_pkg_config(sqlite3 sqlite3>=3.35)
endif()

# Debian's LevelDB asks for -lsnappy, which its package does not bring. A shared LevelDB links Snappy by itself.
if(TARGET leveldb::leveldb AND NOT TARGET snappy)
  get_target_property(headrace_type leveldb::leveldb TYPE)
  get_target_property(headrace_linked leveldb::leveldb INTERFACE_LINK_LIBRARIES)
  if(headrace_type STREQUAL "SHARED_LIBRARY" AND "snappy" IN_LIST headrace_linked)
    list(REMOVE_ITEM headrace_linked snappy)
    set_property(TARGET leveldb::leveldb PROPERTY INTERFACE_LINK_LIBRARIES ${headrace_linked})
  endif()
endif()
