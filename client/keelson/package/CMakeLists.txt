# The library for programs outside of this tree, by the target keelson::client: what `cmake --install BUILD
# --component client --prefix DIR` puts there (one archive, the public headers, a CMake package and a
# pkg-config file), and the same for a project that has Keelson as a part of it.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

# #include <keelson/kv.h> finds client/keelson/kv.h; the long names work, too.
set(short ${PROJECT_BINARY_DIR}/include)
set(folders client/keelson client/keelson/recipes)
foreach(folder ${folders})
  file(GLOB public_${folder} RELATIVE ${PROJECT_SOURCE_DIR} CONFIGURE_DEPENDS
    ${PROJECT_SOURCE_DIR}/${folder}/*.h)
  foreach(header ${public_${folder}})
    file(RELATIVE_PATH name ${PROJECT_SOURCE_DIR}/client ${PROJECT_SOURCE_DIR}/${header})
    file(CONFIGURE OUTPUT ${short}/${name} CONTENT "#include \"${header}\"  // IWYU pragma: export\n")
  endforeach()
endforeach()
file(CONFIGURE OUTPUT ${short}/keelson/version.h
  CONTENT "#pragma once\n#define KEELSON_CLIENT_VERSION \"${PROJECT_VERSION}\"\n")
set(absl absl::status absl::statusor absl::strings absl::str_format absl::time)

if(NOT PROJECT_IS_TOP_LEVEL)
  # No flags of ours, and none of the headers that are not public.
  file(CREATE_LINK ${PROJECT_SOURCE_DIR}/client ${short}/client SYMBOLIC)
  add_library(keelson_as_part INTERFACE)
  add_library(keelson::client ALIAS keelson_as_part)
  target_compile_features(keelson_as_part INTERFACE cxx_std_20)
  target_include_directories(keelson_as_part SYSTEM INTERFACE ${short})
  target_link_libraries(keelson_as_part INTERFACE $<LINK_ONLY:keelson_client> ${absl} Threads::Threads)
  return()
endif()

set(version ${PROJECT_VERSION})
set(package ${CMAKE_INSTALL_LIBDIR}/cmake/keelson)
# The headers keep the names that they have here, in a folder that holds nothing else.
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/keelson)

add_library(keelson_archive STATIC
  $<TARGET_OBJECTS:keelson_base> $<TARGET_OBJECTS:keelson_proto>
  $<TARGET_OBJECTS:keelson_client_core> $<TARGET_OBJECTS:keelson_client>)
set_target_properties(keelson_archive PROPERTIES
  OUTPUT_NAME keelson EXPORT_NAME client LINKER_LANGUAGE CXX)
target_compile_features(keelson_archive INTERFACE cxx_std_20)
target_link_libraries(keelson_archive INTERFACE
  gRPC::grpc++ protobuf::libprotobuf ${absl} OpenSSL::Crypto Threads::Threads)

keelson_require_built(keelson_archive client)
install(TARGETS keelson_archive EXPORT keelsonTargets COMPONENT client
  ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client
  INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} ${headers})
install(EXPORT keelsonTargets NAMESPACE keelson:: DESTINATION ${package} COMPONENT client)
# These serve only kvctl, and may change in any release.
list(REMOVE_ITEM public_client/keelson client/keelson/detour.h client/keelson/raw_calls.h)
foreach(folder ${folders})
  list(TRANSFORM public_${folder} PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE public)
  install(FILES ${public} DESTINATION ${headers}/${folder} COMPONENT client)
endforeach()
install(DIRECTORY ${short}/keelson/ DESTINATION ${headers} COMPONENT client
  PATTERN detour.h EXCLUDE PATTERN raw_calls.h EXCLUDE)

configure_package_config_file(keelsonConfig.cmake.in keelsonConfig.cmake
  INSTALL_DESTINATION ${package})
write_basic_package_version_file(keelsonConfigVersion.cmake
  VERSION ${version} COMPATIBILITY SameMinorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/keelsonConfig.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/keelsonConfigVersion.cmake
  DESTINATION ${package} COMPONENT client)

# The prefix follows the file, so that an installed tree can be moved.
list(TRANSFORM absl REPLACE "::" "_" OUTPUT_VARIABLE modules)
list(JOIN modules " " modules)
file(RELATIVE_PATH relative /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(keelson.pc.in keelson.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/keelson.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT client)
