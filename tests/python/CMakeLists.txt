# pytest over the package that tools/setup put into build/venv. Each folder that has tests is one
# ctest entry, python_FOLDER. A plain interpreter cannot load a sanitizer's runtime, so those builds
# leave the tests out; tools/test-python-asan runs them under the address sanitizer.
if(HEADRACE_SANITIZE)
  return()
endif()

file(GLOB_RECURSE files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS test_*.py)
set(folders)
foreach(file IN LISTS files)
  if(NOT file MATCHES "^([^/]+)/")
    message(FATAL_ERROR "tests/python/${file} would never run: move it into the folder of its subject")
  endif()
  list(APPEND folders ${CMAKE_MATCH_1})
endforeach()
list(REMOVE_DUPLICATES folders)

# ctest starts the entries with the highest cost first.
set(cost_database 200)
set(cost_cluster 100)
foreach(folder IN LISTS folders)
  if(NOT DEFINED cost_${folder})
    set(cost_${folder} 30)
  endif()
  add_test(NAME python_${folder} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run tests/python/${folder}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(python_${folder} PROPERTIES TIMEOUT 900 SKIP_RETURN_CODE 77 COST ${cost_${folder}}
                       ENVIRONMENT HEADRACE_BIN=${PROJECT_BINARY_DIR}/bin)
endforeach()
