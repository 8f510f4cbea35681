# The module headrace._headrace, installed beside the Python sources of the package.
set(PYBIND11_FINDPYTHON ON)
find_package(Python 3.10 REQUIRED COMPONENTS Interpreter Development.Module)
find_package(pybind11 CONFIG REQUIRED)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
# Without pybind11's link-time optimisation: it makes the build slow and the module no faster.
pybind11_add_module(_headrace MODULE NO_EXTRAS ${sources})
headrace_groups(_headrace)
set_target_properties(_headrace PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # Python.h must come first.
# The docstrings come from the stubs. The table is a target of its own. As a source of the module, it would be generated
# only after all libraries are linked, and the module's large unit would then compile last, beside an idle core.
file(GLOB stubs CONFIGURE_DEPENDS headrace/*.pyi)
add_custom_command(OUTPUT docstring_table.cc
                   COMMAND Python::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/docstring_table.py docstring_table.cc ${stubs}
                   DEPENDS docstring_table.py ${stubs} VERBATIM)
add_library(headrace_docstrings OBJECT ${CMAKE_CURRENT_BINARY_DIR}/docstring_table.cc)
set_target_properties(_headrace headrace_docstrings PROPERTIES CXX_VISIBILITY_PRESET hidden)
target_compile_definitions(_headrace PRIVATE HEADRACE_VERSION="${PROJECT_VERSION}")
target_link_libraries(_headrace PRIVATE headrace_warnings headrace_docstrings headrace::node headrace::client headrace_database
                      headrace_service)
# g++ 12 takes what an empty std::optional does not hold for uninitialized (GilUntilWait).
target_compile_options(_headrace PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
# `catch (abi::__forced_unwind&)` binds a reference to no object, which the sanitizer would report.
if(HEADRACE_SANITIZE MATCHES "undefined")
  target_compile_options(_headrace PRIVATE -fno-sanitize=null)
endif()
# Calls of these functions go by way of shields.cc.
file(STRINGS shields.cc shields REGEX "^SHIELD")
list(TRANSFORM shields REPLACE "^SHIELD\\([^,]*, ([A-Za-z_]+),.*" "LINKER:--wrap=\\1")
target_link_options(_headrace PRIVATE ${shields})
if(Python_VERSION VERSION_LESS 3.11)
  target_compile_options(_headrace PRIVATE -include ${CMAKE_CURRENT_SOURCE_DIR}/vectorcall.h)
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS shields.cc)
add_custom_target(python_package DEPENDS _headrace)  # What a wheel holds. The program adds itself.
install(TARGETS _headrace LIBRARY DESTINATION headrace COMPONENT python EXCLUDE_FROM_ALL)
