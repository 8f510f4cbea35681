# What the libraries stand on. The build includes this file, and so does the package configuration of
# an installed tree, so that both find the same targets under the same names.
find_package(Threads REQUIRED)
find_package(leveldb REQUIRED)
find_package(PkgConfig REQUIRED)
# Defines the target PkgConfig::NAME. pkg-config is asked each time, because CMake orders the -isystem flags differently
# when it takes them from its cache, and a second configuration would then recompile every source that uses them.
macro(headrace_pkg_config name module)
  unset(${name}_FOUND CACHE)
  pkg_check_modules(${name} REQUIRED IMPORTED_TARGET ${module})
endmacro()
headrace_pkg_config(libzmq libzmq>=4.3)
headrace_pkg_config(libsodium libsodium)
headrace_pkg_config(absl_time absl_time)
find_package(ZLIB REQUIRED)

# Debian's leveldb asks for -lsnappy, which its package does not bring; the shared library links it
# by itself.
set_property(TARGET leveldb::leveldb PROPERTY INTERFACE_LINK_LIBRARIES)
