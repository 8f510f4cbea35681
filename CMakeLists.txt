cmake_minimum_required(VERSION 3.25)
project(headrace VERSION 0.7.0 DESCRIPTION "Peer-to-peer messaging and durable jobs over ZeroMQ" LANGUAGES NONE)

# `pip install .` makes the Python module and the programs headrace and headrace-bench, and nothing else.
option(HEADRACE_PYTHON "Build the Python module instead of the tests" OFF)
set(whole ${PROJECT_IS_TOP_LEVEL})
set(tools ${PROJECT_IS_TOP_LEVEL})
if(SKBUILD)
  set(HEADRACE_PYTHON ON)
elseif(HEADRACE_PYTHON)
  set(tools OFF)
endif()
if(HEADRACE_PYTHON)
  set(whole OFF)
endif()
option(HEADRACE_TESTS "Build the tests" ${whole})
option(HEADRACE_TOOLS "Build the programs headrace, headrace-bench and headrace-sim" ${tools})
option(HEADRACE_DATABASE "Build the component database, also without the programs" OFF)
option(HEADRACE_INSTALL "Let cmake --install install Headrace" ${PROJECT_IS_TOP_LEVEL})
option(HEADRACE_WERROR "Treat warnings as errors, as the presets do" OFF)
set(HEADRACE_SANITIZE "" CACHE STRING "Sanitizers for -fsanitize=, as address,undefined")
set(HEADRACE_SANITIZE_SKIP "" CACHE STRING "Checks of these sanitizers to leave out, for -fno-sanitize=")

# Files are included by their paths, because a parent project may have modules with the same names.
include(cmake/debian_packages.cmake)  # This check comes first, because the compiler may be missing too.
enable_language(CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# Functions may be inlined although the code is position independent.
add_compile_options(-fno-semantic-interposition)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

# Our own rules, never forced on those who link us, nor on those who build us as a part of theirs.
# The quick build and the sanitizer builds leave these warnings out, which saves about 4% of their time.
set(HEADRACE_WARNINGS -Wall -Wextra -Wpedantic -Wshadow -Wconversion $<$<BOOL:${HEADRACE_WERROR}>:-Werror>
    # g++ 12 sees overlapping copies in `"text" + std::string` where there are none.
    $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>)
add_library(headrace_warnings INTERFACE)
if(PROJECT_IS_TOP_LEVEL AND NOT HEADRACE_QUICK AND NOT HEADRACE_SANITIZE)
  target_compile_options(headrace_warnings INTERFACE ${HEADRACE_WARNINGS})
endif()
if(HEADRACE_SANITIZE)
  add_compile_options(-fsanitize=${HEADRACE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${HEADRACE_SANITIZE})
  if(HEADRACE_SANITIZE MATCHES "address")
    # g++ then calls a function for each check instead of inlining it, which saves a quarter of the compile time.
    add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=asan-instrumentation-with-call-threshold=0>)
  endif()
  if(HEADRACE_SANITIZE_SKIP)
    add_compile_options(-fno-sanitize=${HEADRACE_SANITIZE_SKIP})
  endif()
  # A program then has fewer relocations, and starts in three quarters of the time.
  string(APPEND CMAKE_EXE_LINKER_FLAGS " -no-pie")
  # These builds link some fifty large programs, and gold takes 40% less time than the default linker.
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=gold HEADRACE_HAS_GOLD)
  if(HEADRACE_HAS_GOLD AND NOT HEADRACE_FUZZ)
    add_link_options(-fuse-ld=gold)
  endif()
endif()

if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  # A failed check names its file relative to the root of the sources, so ccache can share objects between checkouts.
  add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
  # g++ collects its garbage only above this many kilobytes. The first size saves about 5% of its time, and the
  # second size, which needs several gigabytes for each compiler, saves as much again.
  set(heap 500000)
  if(HEADRACE_SANITIZE)
    set(heap 2500000)
  endif()
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=${heap}>)
endif()

# headrace_find_headers(HEADER...): finds libraries that are headers only. Their CMake packages are of no use here,
# because some distributions ship none, and that of msgpack has changed its name and asks for Boost.
function(headrace_find_headers)
  foreach(header IN LISTS ARGN)
    string(MAKE_C_IDENTIFIER HEADRACE_FOLDER_OF_${header} folder)
    find_path(${folder} ${header} REQUIRED)
    include_directories(SYSTEM ${${folder}})
  endforeach()
endfunction()
headrace_find_headers(msgpack.hpp tl/expected.hpp tsl/robin_map.h zmq.hpp)
if(HEADRACE_TOOLS)
  headrace_find_headers(toml++/toml.h)
endif()

include(cmake/parts.cmake)
include(cmake/dependencies.cmake)
include(cmake/headers.cmake)
include_directories(${PROJECT_SOURCE_DIR})  # for our own parts: programs that link us see the public headers alone
# Ninja starts the units in this order. The two largest come first, so that no core is idle at the end.
if(HEADRACE_PYTHON)
  add_subdirectory(bindings/python)
endif()
add_subdirectory(nodes)
add_subdirectory(core)
add_subdirectory(transport)
if(HEADRACE_TOOLS OR HEADRACE_PYTHON OR HEADRACE_DATABASE)
  add_subdirectory(nodes/database)
endif()
if(HEADRACE_TOOLS OR HEADRACE_PYTHON)
  add_subdirectory(nodes/daemon)
endif()
if(HEADRACE_PYTHON)
  headrace_hot_objects_first(_headrace headrace_database)
endif()
if(HEADRACE_TOOLS)
  add_subdirectory(tools)
endif()
if(HEADRACE_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(HEADRACE_TESTS OR NOT HEADRACE_PYTHON)
  include(cmake/install.cmake)
endif()
