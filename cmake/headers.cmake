# Public headers lie under core/include and nodes/include. A program has them as <headrace/node.h>, whether it
# finds an installed tree or has Headrace in its own build.
set(HEADRACE_INCLUDES ${PROJECT_SOURCE_DIR}/core/include ${PROJECT_SOURCE_DIR}/nodes/include)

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
