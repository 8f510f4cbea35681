# Public headers lie under core/include and nodes/include. A program has them as <headrace/node.h>, whether it
# finds an installed tree or has Headrace in its own build. The names that they had in release 0.1, as
# <headrace/core/base/error.h> and "core/base/error.h", still lead to them; those of a program's own come first.
set(old ${PROJECT_BINARY_DIR}/old_names)
set(HEADRACE_INCLUDES ${PROJECT_SOURCE_DIR}/core/include ${PROJECT_SOURCE_DIR}/nodes/include ${old})
set(HEADRACE_OLD_NAMES headrace/of_0_1)  # in a folder of theirs: ours have the names of the system's, time.h for one
set(of_release_0_1
  core/base/bytes core/base/endian core/base/error core/base/ids core/base/limits core/base/time core/base/version
  core/event/headers core/event/overflow core/event/overflow_queue core/job/job core/value/params core/value/value
  core/topic/topic core/topic/topic_pattern core/wire/registration_calls
  nodes/node nodes/settings nodes/client/client nodes/client/event_queue)
foreach(header IN LISTS of_release_0_1)
  get_filename_component(name ${header} NAME)
  string(REPLACE registration_calls kept_registration name ${name})
  string(REPLACE topic_pattern topic name ${name})
  foreach(folder headrace ${HEADRACE_OLD_NAMES})
    file(CONFIGURE OUTPUT ${old}/${folder}/${header}.h CONTENT "#pragma once\n#include <headrace/${name}.h>\n")
  endforeach()
endforeach()

# What the headers refer to must be what this version's library has.
string(REPLACE "." "_" version ${PROJECT_VERSION})
set(header core/include/headrace/version.h)
file(STRINGS ${PROJECT_SOURCE_DIR}/${header} named REGEX "headrace_${version}\\b|headrace_${version};")
if(NOT named)
  message(FATAL_ERROR "${header} names another version than ${PROJECT_VERSION}: change it too")
endif()

# The libraries for the gateway have the same version. The sdist does not contain them.
foreach(file node/package.json go/doc.go java/pom.xml)
  if(EXISTS ${PROJECT_SOURCE_DIR}/bindings/${file})
    file(STRINGS ${PROJECT_SOURCE_DIR}/bindings/${file} named REGEX "[Vv]ersion[\":= >]+${PROJECT_VERSION}[\"<]")
    if(NOT named)
      message(FATAL_ERROR "bindings/${file} names another version than ${PROJECT_VERSION}: change it too")
    endif()
  endif()
endforeach()
