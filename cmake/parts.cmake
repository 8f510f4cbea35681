option(HEADRACE_GROUPS "Use unity builds and precompiled headers; off: compile each source by itself" ON)
option(HEADRACE_QUICK "Compile all code as cold code" OFF)
option(HEADRACE_JOIN_PARTS "Compile the large parts of core as two units" ${HEADRACE_QUICK})
set(HEADRACE_EDITED "" CACHE STRING "Sources to compile outside their units, relative to the root; see tools/edit")

# Sets the compiler options for one kind of code:
#   hot   The options of the build type.
#   cold  Code whose speed does not matter. -Og compiles faster than any other level, including -O0.
#   test  Cold code that includes Catch2.
function(headrace_kind_options target kind)
  # Programs would otherwise get -fPIE, and could not share a precompiled header with libraries.
  target_compile_options(${target} PRIVATE -fPIC)
  if(NOT kind STREQUAL "hot")
    if(HEADRACE_SANITIZE OR CMAKE_BUILD_TYPE MATCHES "Rel")
      target_compile_options(${target} PRIVATE -Og)
    endif()
    # At this level, g++ 12 reports the contents of an empty std::optional as uninitialized.
    target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  endif()
  # The sanitizers are there to check the product. In test code, these checks doubled the compile time.
  if(kind STREQUAL "test" AND HEADRACE_SANITIZE MATCHES "undefined")
    target_compile_options(${target} PRIVATE -fno-sanitize=undefined)
  endif()
endfunction()

# A precompiled header is valid only for the options that it was compiled with, so each kind has its own.
# It holds no header of this project, because a change to that header would then recompile everything.
if(HEADRACE_GROUPS AND PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cc CONTENT "")
  foreach(kind hot cold test)
    add_library(headrace_${kind}_headers OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/empty.cc)
    headrace_kind_options(headrace_${kind}_headers ${kind})
    target_compile_options(headrace_${kind}_headers PRIVATE -Wpedantic)  # It changes a predefined macro.
    target_precompile_headers(headrace_${kind}_headers PRIVATE
      <algorithm> <chrono> <deque> <filesystem> <functional> <future> <list> <map> <memory> <optional> <set> <span>
      <thread> <unordered_map> <unordered_set> <variant> <tl/expected.hpp>)
  endforeach()
  if(HEADRACE_TESTS)
    target_link_libraries(headrace_test_headers PRIVATE headrace_catch)
    target_precompile_headers(headrace_test_headers PRIVATE <catch2/catch.hpp>)
  endif()
endif()

# headrace_kind(TARGET hot|cold|test): gives a target the options and the precompiled header of its kind.
function(headrace_kind target kind)
  if(HEADRACE_QUICK AND kind STREQUAL "hot")
    set(kind cold)
  endif()
  headrace_kind_options(${target} ${kind})
  if(TARGET headrace_${kind}_headers)
    target_precompile_headers(${target} REUSE_FROM headrace_${kind}_headers)
    # If a user's options make the header invalid, g++ reads its source instead.
    target_compile_options(${target} PRIVATE -Wpedantic -Wno-error=invalid-pch)
  endif()
endfunction()

# headrace_hot_objects_first(TARGET [hot libraries...]): links the objects of core, the transport, the node, the client
# and these libraries before all other libraries. The linker keeps the first copy of each inline function and template,
# so hot code would otherwise call the slower copies from a cold library. Call this after all parts of core exist.
function(headrace_hot_objects_first target)
  get_property(parts GLOBAL PROPERTY HEADRACE_CORE_PARTS)
  foreach(hot ${ARGN} headrace_client headrace_node headrace_transport ${parts})
    target_sources(${target} PRIVATE $<TARGET_OBJECTS:${hot}>)
  endforeach()
endfunction()

# headrace_groups(TARGET [KIND hot|cold|test] [APART files...] [ALONE files...]): compiles the sources of a
# target as one unit, so that headers are parsed and templates are instantiated only once. The names in the
# anonymous namespaces of one unit must differ. The files under APART form a second unit, and each file under
# ALONE is compiled by itself. The default kind is hot.
function(headrace_groups target)
  cmake_parse_arguments(GROUP "" "KIND" "APART;ALONE" ${ARGN})
  if(NOT GROUP_KIND)
    set(GROUP_KIND hot)
  endif()
  headrace_kind(${target} ${GROUP_KIND})
  if(NOT HEADRACE_GROUPS)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  # g++ takes a source that another one includes for a header, where this would be a fault.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    cmake_path(GET source FILENAME name)
    cmake_path(ABSOLUTE_PATH source NORMALIZE OUTPUT_VARIABLE path)
    cmake_path(RELATIVE_PATH path BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    if(path IN_LIST HEADRACE_EDITED)
      continue()
    elseif(name IN_LIST GROUP_APART)
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP apart)
    elseif(NOT name IN_LIST GROUP_ALONE)
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP main)
    endif()
  endforeach()
endfunction()

# headrace_part(NAME SOURCES ... [APART ... | SINGLY] [DEPENDS other parts...] [LIBRARIES targets...] [PRIVATE_LIBRARIES ...]):
# one folder of core as a static library headrace_core_NAME. DEPENDS draws the arrows between the folders; CMake
# refuses a circle of includes at link time, and a test checks the includes themselves.
function(headrace_part name)
  cmake_parse_arguments(PART "SINGLY" "" "SOURCES;APART;DEPENDS;LIBRARIES;PRIVATE_LIBRARIES" ${ARGN})
  set(target headrace_core_${name})
  add_library(${target} STATIC ${PART_SOURCES})
  if(HEADRACE_JOIN_PARTS OR NOT PART_SINGLY)
    headrace_groups(${target} APART ${PART_APART})
  else()
    headrace_kind(${target} hot)
  endif()
  target_compile_features(${target} PUBLIC cxx_std_20)
  target_link_libraries(${target} PRIVATE headrace_warnings)
  foreach(part IN LISTS PART_DEPENDS)
    target_link_libraries(${target} PUBLIC headrace_core_${part})
  endforeach()
  target_link_libraries(${target} PUBLIC ${PART_LIBRARIES} PRIVATE ${PART_PRIVATE_LIBRARIES})
  set_property(GLOBAL APPEND PROPERTY HEADRACE_CORE_PARTS ${target})
endfunction()

# headrace_joined_parts(NAME PARTS ... DEPENDS ...): several folders of core as one library and one unit. These folders
# instantiate mostly the same templates, so the unit saves between a tenth and a third of their compile time.
function(headrace_joined_parts name)
  cmake_parse_arguments(JOINED "" "" "PARTS;DEPENDS" ${ARGN})
  list(TRANSFORM JOINED_PARTS APPEND /*.cc OUTPUT_VARIABLE patterns)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${patterns})
  headrace_part(${name} SOURCES ${sources} DEPENDS ${JOINED_DEPENDS})
  foreach(part IN LISTS JOINED_PARTS)
    add_library(headrace_core_${part} ALIAS headrace_core_${name})
  endforeach()
endfunction()
