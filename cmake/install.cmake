# What `cmake --install` lays down: headers, libraries, programs, and the package that
# find_package(headrace) reads.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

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

set(all_libraries)
foreach(folder core transport nodes)
  headrace_libraries_of(${PROJECT_SOURCE_DIR}/${folder} libraries)
  foreach(target IN LISTS libraries)
    string(REGEX REPLACE "^headrace_" "" name ${target})
    set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
    # Our warnings are for our own sources and end here.
    get_target_property(linked ${target} INTERFACE_LINK_LIBRARIES)
    if(linked)
      list(REMOVE_ITEM linked "$<LINK_ONLY:headrace_warnings>")
      set_target_properties(${target} PROPERTIES INTERFACE_LINK_LIBRARIES "${linked}")
    endif()
  endforeach()
  list(APPEND all_libraries ${libraries})
  install(TARGETS ${libraries} EXPORT headraceTargets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
endforeach()

# A shared library that links these does not offer their symbols as its own.
set(archives)
set(objects)
foreach(target IN LISTS all_libraries)
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "STATIC_LIBRARY")
    list(APPEND archives lib${target}.a)
    list(APPEND objects $<TARGET_FILE:${target}>)
  endif()
endforeach()
list(JOIN archives : archives)
target_link_options(headrace_core_base INTERFACE LINKER:--exclude-libs,${archives})

# The same libraries as one shared one, for who links without CMake: pkg-config knows it.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cc CONTENT "")
add_library(headrace_shared SHARED ${PROJECT_BINARY_DIR}/empty.cc)
add_library(headrace::shared ALIAS headrace_shared)
add_dependencies(headrace_shared ${all_libraries})
set_target_properties(headrace_shared PROPERTIES OUTPUT_NAME headrace EXPORT_NAME shared
                      VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION}
                      LINK_DEPENDS "${objects};${PROJECT_SOURCE_DIR}/cmake/headrace.map")
target_link_options(headrace_shared PRIVATE LINKER:--version-script,${PROJECT_SOURCE_DIR}/cmake/headrace.map)
target_link_libraries(headrace_shared PRIVATE
  -Wl,--whole-archive ${objects} -Wl,--no-whole-archive
  PkgConfig::libzmq PkgConfig::libsodium PkgConfig::absl_time leveldb::leveldb ZLIB::ZLIB Threads::Threads)
target_include_directories(headrace_shared INTERFACE
  "$<BUILD_INTERFACE:${HEADRACE_INCLUDES};${PROJECT_BINARY_DIR}/old_names/${HEADRACE_OLD_NAMES}>"
  $<INSTALL_INTERFACE:include> $<INSTALL_INTERFACE:include/${HEADRACE_OLD_NAMES}>)
target_compile_features(headrace_shared INTERFACE cxx_std_20)
install(TARGETS headrace_shared EXPORT headraceTargets LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
file(RELATIVE_PATH to_prefix /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(${PROJECT_SOURCE_DIR}/cmake/headrace.pc.in ${PROJECT_BINARY_DIR}/headrace.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/headrace.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

foreach(folder IN LISTS HEADRACE_INCLUDES)
  install(DIRECTORY ${folder}/headrace DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
endforeach()
add_custom_target(installed_files DEPENDS headrace_shared)
foreach(program headrace_cli headrace-bench headrace-sim)
  if(TARGET ${program})
    add_dependencies(installed_files ${program})
    install(TARGETS ${program} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
  endif()
endforeach()

set(package ${CMAKE_INSTALL_LIBDIR}/cmake/headrace)
install(EXPORT headraceTargets NAMESPACE headrace:: DESTINATION ${package})
configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/headraceConfig.cmake.in
                              ${PROJECT_BINARY_DIR}/headraceConfig.cmake
                              INSTALL_DESTINATION ${package})
write_basic_package_version_file(${PROJECT_BINARY_DIR}/headraceConfigVersion.cmake
                                 COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/headraceConfig.cmake
              ${PROJECT_BINARY_DIR}/headraceConfigVersion.cmake
              ${PROJECT_SOURCE_DIR}/cmake/dependencies.cmake DESTINATION ${package})
