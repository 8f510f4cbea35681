# pytest over the package that tools/setup put into build/venv. Each folder that has tests is one
# CTest entry, python_FOLDER.
if(NOT TARGET headrace_cli)
  return()
endif()

# A plain interpreter cannot load a sanitizer's runtime. A sanitizer build therefore runs the folders that exercise
# its program, and tools/test-python-asan runs the binding.
set(program_folders cli console daemon gateway operations)
if(HEADRACE_SANITIZE)
  foreach(folder IN LISTS program_folders)
    headrace_add_test(python_${folder} NEEDS headrace_cli LABELS sanitized TIMEOUT 1200 COST 200
                      COMMAND ${PROJECT_SOURCE_DIR}/tests/sanitized ${HEADRACE_PYTEST} tests/python/${folder})
  endforeach()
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

# CI runs only those cases of these folders here that the sanitizer build leaves out.
list(REMOVE_ITEM folders ${program_folders})
foreach(folder IN LISTS program_folders)
  headrace_add_test(python_${folder} COMMAND ${HEADRACE_PYTEST} -m "not ci and not long" tests/python/${folder}
                    NEEDS headrace_cli LABELS sanitized TIMEOUT 900 COST 30)
endforeach()
headrace_add_test(python_browser COMMAND ${HEADRACE_PYTEST} -m "ci and not long" tests/python/console
                  NEEDS headrace_cli LABELS ci TIMEOUT 1500 COST 200)
list(REMOVE_ITEM program_folders console)
list(TRANSFORM program_folders PREPEND tests/python/)
headrace_add_test(python_other_programs COMMAND ${HEADRACE_PYTEST} -m "ci and not long" ${program_folders}
                  NEEDS headrace_cli LABELS ci TIMEOUT 1500 COST 100)

add_executable(use_database ../system/consumer/use_database.cc)
headrace_kind(use_database cold)
target_link_libraries(use_database PRIVATE headrace::database PkgConfig::libpq PkgConfig::sqlite3)
set(needs_database use_database)

set(cost_database 200)
set(cost_cluster 100)
set(labels_package online)
foreach(folder IN LISTS folders)
  if(NOT DEFINED cost_${folder})
    set(cost_${folder} 30)
  endif()
  headrace_add_test(python_${folder} COMMAND ${HEADRACE_PYTEST} tests/python/${folder} NEEDS headrace_cli ${needs_${folder}}
                    LABELS ${labels_${folder}} TIMEOUT 1500 COST ${cost_${folder}})
endforeach()
