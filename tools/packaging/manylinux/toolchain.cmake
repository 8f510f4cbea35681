# How tools/wheel compiles for glibc 2.28. The folder `include` adds the newer functions that Headrace uses.
set(CMAKE_CXX_STANDARD_INCLUDE_DIRECTORIES ${CMAKE_CURRENT_LIST_DIR}/include)

add_compile_definitions(
  # The sysroot has the headers of Linux 4.18, but a wheel also uses what a newer kernel offers.
  F_SEAL_FUTURE_WRITE=0x10 IPV6_MULTICAST_ALL=29 MADV_POPULATE_WRITE=23
  STATX_ATTR_MOUNT_ROOT=0x2000 SYS_pidfd_open=434
  # conda-forge's libpq would look in /tmp. Debian and RHEL both have the server's socket here.
  HEADRACE_POSTGRESQL_SOCKETS="/var/run/postgresql"
  # The module has its own libstdc++, so it must not share pybind11's state with other modules.
  PYBIND11_STDLIB="_headrace")

# The libraries need a newer libstdc++ than the compiler's. The wheel includes that newer one.
foreach(kind EXE MODULE)
  set(CMAKE_${kind}_LINKER_FLAGS_INIT "-pthread -Wl,--as-needed,--allow-shlib-undefined,-z,relro")
endforeach()
set(CMAKE_CXX_STANDARD_LIBRARIES "-ldl -lrt")
