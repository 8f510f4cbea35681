# pytest over the package that tools/setup put into build/venv. Each file is one CTest entry, python_FOLDER_NAME,
# so that the files can run at the same time.
if(NOT TARGET headrace_cli)
  return()
endif()

# A plain interpreter cannot load a sanitizer's runtime. A sanitizer build therefore runs only the folders that exercise
# its program, and tools/test-python-asan runs the binding.
set(program_folders cli console daemon gateway operations)

set(labels_python_database_database_proof seeded)
set(labels_python_interruptions_interruptions seeded)

set(needs_python_database_database_cpp use_database)
add_executable(use_database ../system/consumer/use_database.cc)
headrace_kind(use_database cold)
target_link_libraries(use_database PRIVATE headrace::database PkgConfig::libpq PkgConfig::sqlite3)

file(GLOB_RECURSE files RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS test_*.py)
foreach(file IN LISTS files)
  if(NOT file MATCHES "^([^/]+)/test_([^/]+)\\.py$")
    message(FATAL_ERROR "tests/python/${file} would never run: move it into the folder of its subject")
  endif()
  set(folder ${CMAKE_MATCH_1})
  set(name python_${folder}_${CMAKE_MATCH_2})
  if(NOT HEADRACE_SANITIZE)
    headrace_pytest_file(${name} ${file} NEEDS headrace_cli ${needs_${name}} LABELS ${labels_${name}})
  elseif(folder IN_LIST program_folders)
    headrace_pytest_file(${name} ${file} NEEDS headrace_cli LABELS sanitized regular)
  endif()
endforeach()
