# The manual and the examples, checked with the real program and the Python package of tools/setup.
if(NOT TARGET headrace_cli OR HEADRACE_SANITIZE)
  return()
endif()
# These need namespaces, and are skipped as a whole without them.
set(pages tests/manual/test_reader.py tests/manual/test_pages.py tests/manual/test_compose_example.py)
set(farm tests/manual/test_farm.py)
headrace_add_test(manual_pages COMMAND ${HEADRACE_PYTEST} ${pages} NEEDS installed_files TIMEOUT 1800 COST 250)
headrace_pytest_file(manual_farm test_farm.py NEEDS headrace_cli TIMEOUT 900 COST 60)

set(site tests/manual/test_site.py)
headrace_add_test(manual_site COMMAND ${HEADRACE_PYTEST} ${site} LABELS regular online TIMEOUT 1200 COST 100)

set(others ${pages} ${farm} ${site})
list(TRANSFORM others PREPEND --ignore=)
headrace_add_test(manual_reference COMMAND ${HEADRACE_PYTEST} tests/manual ${others} NEEDS headrace_cli)
