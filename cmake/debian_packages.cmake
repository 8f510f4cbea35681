# Stops the build with one message that names all missing packages of debian_packages.txt. The check
# looks for files and does not ask dpkg, so that a library under /usr/local or CMAKE_PREFIX_PATH counts.
option(HEADRACE_CHECK_PACKAGES "Check that the Debian packages for this build are installed" ON)

if(NOT HEADRACE_CHART_JS AND NOT "$ENV{HEADRACE_CHART_JS}" STREQUAL "")
  set(HEADRACE_CHART_JS $ENV{HEADRACE_CHART_JS} CACHE FILEPATH "The file chart.min.js of Chart.js 3" FORCE)
endif()

# Sets `result` to the path of a header, a library, a script or a program, or to a false value.
function(headrace_find_file result file)
  # CMake knows the folders of the architecture only after it has found the compiler.
  file(GLOB architectures RELATIVE /usr/lib /usr/lib/*-linux-*)
  if(file STREQUAL "Python.h" AND NOT SKBUILD)
    set(path "unknown")  # The interpreter has not been chosen yet.
  elseif(file MATCHES "\\.h(pp)?$")
    find_path(path ${file} HINTS ${Python_INCLUDE_DIR} PATH_SUFFIXES ${architectures} postgresql NO_CACHE)
  elseif(file MATCHES "^lib(.*)\\.so$")
    find_library(path ${CMAKE_MATCH_1} PATH_SUFFIXES ${architectures} NO_CACHE)
  elseif(file STREQUAL "chart.min.js")
    set(path ${HEADRACE_CHART_JS})
    find_file(path ${file} PATH_SUFFIXES share/javascript/chart.js NO_CACHE)
  elseif(file STREQUAL "c++" AND (CMAKE_CXX_COMPILER OR DEFINED ENV{CXX}))
    set(path "chosen")
  else()
    find_program(path ${file} NO_CACHE)
  endif()
  set(${result} ${path} PARENT_SCOPE)
endfunction()

function(headrace_check_packages)
  set(wanted library)
  if(HEADRACE_PYTHON)
    string(APPEND wanted "|python")
  endif()
  if(HEADRACE_TOOLS)
    string(APPEND wanted "|program")
  endif()
  if(HEADRACE_TESTS)
    string(APPEND wanted "|tests")
  endif()
  set(missing "")
  file(STRINGS ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/debian_packages.txt rows REGEX "^[a-z]")
  foreach(row IN LISTS rows)
    if(row MATCHES "^([^ ]+) +[^ ]*(${wanted})[^ ]* +[^ ]+ +([^ -][^ ]*)")
      set(package ${CMAKE_MATCH_1})
      headrace_find_file(found ${CMAKE_MATCH_3})
      if(NOT found)
        string(APPEND missing " ${package}")
      endif()
    endif()
  endforeach()
  if(NOT missing STREQUAL "")
    # CMake does not wrap an indented line.
    message(FATAL_ERROR
      "Cannot build Headrace, because Debian packages are missing. Install them with:\n"
      "  sudo apt-get install${missing}\n"
      "If their files are in another place, set CMAKE_PREFIX_PATH. To skip this check, pass "
      "-DHEADRACE_CHECK_PACKAGES=OFF to CMake (with pip: in the variable CMAKE_ARGS).")
  endif()
endfunction()

if(HEADRACE_CHECK_PACKAGES AND PROJECT_IS_TOP_LEVEL AND EXISTS /etc/debian_version)
  headrace_check_packages()
endif()
