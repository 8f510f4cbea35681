# What `cmake --install` lays down: headers, libraries, programs, and the package that
# find_package(headrace) reads.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

# A parent project installs nothing of Headrace unless it asks to. The rules still exist, because CMake refuses to
# export a parent's library whose dependencies are in no export set.
set(on_request)
if(NOT HEADRACE_INSTALL)
  set(on_request COMPONENT headrace EXCLUDE_FROM_ALL)
endif()
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/headrace)

# The libraries made in `folder` and below it.
function(headrace_libraries_of folder out)
  get_property(found DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  get_property(children DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(child IN LISTS children)
    headrace_libraries_of(${child} deeper)
    list(APPEND found ${deeper})
  endforeach()
  set(libraries)
  foreach(target IN LISTS found)
    get_target_property(type ${target} TYPE)
    if(type MATCHES "^(STATIC_LIBRARY|INTERFACE_LIBRARY)$")
      list(APPEND libraries ${target})
    endif()
  endforeach()
  set(${out} ${libraries} PARENT_SCOPE)
endfunction()

# Installs the static libraries of these folders as the export set `export`. Also links the same libraries into the
# shared library lib`file`.so, with the target headrace::`name` and a file for pkg-config.
function(headrace_install_libraries export name file)
  set(libraries)
  set(archives)
  set(objects)
  foreach(folder IN LISTS ARGN)
    headrace_libraries_of(${PROJECT_SOURCE_DIR}/${folder} found)
    list(APPEND libraries ${found})
  endforeach()
  foreach(target IN LISTS libraries)
    get_target_property(exported ${target} EXPORT_NAME)
    if(NOT exported)
      string(REGEX REPLACE "^headrace_" "" exported ${target})
      set_target_properties(${target} PROPERTIES EXPORT_NAME ${exported})
    endif()
    # Only our own sources need our warnings and the JSON headers.
    get_target_property(linked ${target} INTERFACE_LINK_LIBRARIES)
    if(linked)
      list(FILTER linked EXCLUDE REGEX "LINK_ONLY:(headrace_warnings|nlohmann_json)")
      set_target_properties(${target} PROPERTIES INTERFACE_LINK_LIBRARIES "${linked}")
    endif()
    get_target_property(type ${target} TYPE)
    if(type STREQUAL "STATIC_LIBRARY")
      list(APPEND archives lib${target}.a)
      list(APPEND objects $<TARGET_FILE:${target}>)
    endif()
  endforeach()
  install(TARGETS ${libraries} EXPORT ${export} ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} ${on_request})
  install(EXPORT ${export} NAMESPACE headrace:: DESTINATION ${package} ${on_request})
  # A shared library that links these does not offer their symbols as its own.
  list(JOIN archives : archives)
  target_link_options(headrace_core_base INTERFACE LINKER:--exclude-libs,${archives})

  set(shared headrace_${name})
  add_library(${shared} SHARED ${PROJECT_BINARY_DIR}/empty.cc)
  add_library(headrace::${name} ALIAS ${shared})
  add_dependencies(${shared} ${libraries})
  add_dependencies(installed_files ${shared})
  set_target_properties(${shared} PROPERTIES OUTPUT_NAME ${file} EXPORT_NAME ${name}
                        VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION}
                        LINK_DEPENDS "${objects};${PROJECT_SOURCE_DIR}/cmake/headrace.map")
  target_link_options(${shared} PRIVATE LINKER:--version-script,${PROJECT_SOURCE_DIR}/cmake/headrace.map)
  target_link_libraries(${shared} PRIVATE -Wl,--whole-archive ${objects} -Wl,--no-whole-archive)
  install(TARGETS ${shared} EXPORT headraceShared LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} ${on_request})
  file(RELATIVE_PATH to_prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
  configure_file(${PROJECT_SOURCE_DIR}/cmake/${file}.pc.in ${PROJECT_BINARY_DIR}/${file}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/${file}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig ${on_request})
endfunction()

add_custom_target(installed_files)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cc CONTENT "")
headrace_install_libraries(headraceTargets shared headrace core transport nodes)
target_link_libraries(headrace_shared PRIVATE
  PkgConfig::libzmq PkgConfig::libsodium PkgConfig::absl_time leveldb::leveldb ZLIB::ZLIB Threads::Threads)
target_include_directories(headrace_shared INTERFACE
  "$<BUILD_INTERFACE:${HEADRACE_INCLUDES}>"
  $<INSTALL_INTERFACE:include>)
target_compile_features(headrace_shared INTERFACE cxx_std_20)
if(TARGET headrace::database)
  headrace_install_libraries(headraceDatabase database_shared headrace-database nodes/database)
  target_link_libraries(headrace_database_shared
    PUBLIC headrace_shared PRIVATE PkgConfig::libsodium PkgConfig::libpq PkgConfig::sqlite3)
  # A program that only writes rows may not load libheadrace.so by itself.
  set_property(TARGET headrace_database_shared APPEND PROPERTY INSTALL_RPATH $ORIGIN)
endif()

foreach(folder IN LISTS HEADRACE_INCLUDES)
  install(DIRECTORY ${folder}/headrace DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} ${on_request})
endforeach()
foreach(program headrace_cli headrace-bench headrace-sim)
  if(TARGET ${program})
    add_dependencies(installed_files ${program})
    install(TARGETS ${program} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} ${on_request})
  endif()
endforeach()

# Only the installed copy has the last entry, which would hide the races that our own tests look for.
if(EXISTS ${PROJECT_SOURCE_DIR}/tests/tsan.supp)  # The source package for pip has no tests.
  file(READ ${PROJECT_SOURCE_DIR}/tests/tsan.supp suppressions)
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/installed/tsan.supp CONTENT "${suppressions}\
# Headrace itself. This entry can also hide a race in your callbacks. Remove it if you compile Headrace with the sanitizer.
race:^headrace::\n")
  install(FILES ${PROJECT_BINARY_DIR}/installed/tsan.supp DESTINATION ${CMAKE_INSTALL_DATADIR}/headrace ${on_request})
endif()

install(EXPORT headraceShared NAMESPACE headrace:: DESTINATION ${package} ${on_request})
write_basic_package_version_file(${PROJECT_BINARY_DIR}/headraceConfigVersion.cmake
                                 COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_SOURCE_DIR}/cmake/headraceConfig.cmake ${PROJECT_BINARY_DIR}/headraceConfigVersion.cmake
              ${PROJECT_SOURCE_DIR}/cmake/dependencies.cmake DESTINATION ${package} ${on_request})
