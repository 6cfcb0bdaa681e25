# Links the programs as a release has them (deploy/package/README.md). No compile command changes.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(scripts ${PROJECT_SOURCE_DIR}/deploy/package)
set(portable ${PROJECT_BINARY_DIR}/portable)
file(MAKE_DIRECTORY ${portable})

# Files of Debian's packages keep their old times, so an upgrade alone would link nothing again.
set(installed_packages ${CMAKE_SYSROOT}/var/lib/dpkg/status)
set(archives ${portable}/libcurl.a ${portable}/libmicrohttpd.a)
add_custom_command(OUTPUT ${archives}
  COMMAND ${Python3_EXECUTABLE} -B ${scripts}/libraries.py ${portable} ${CMAKE_LIBRARY_ARCHITECTURE}
          ${CMAKE_SYSROOT}/
  DEPENDS ${scripts}/libraries.py ${installed_packages}
  COMMENT "Building libcurl and libmicrohttpd from Debian's sources" VERBATIM)
add_custom_command(OUTPUT ${portable}/glibc_compat.o
  COMMAND ${CMAKE_CXX_COMPILER} -x c -O2 -fPIC -fvisibility=hidden -c ${scripts}/glibc_compat.c
          -o ${portable}/glibc_compat.o
  DEPENDS ${scripts}/glibc_compat.c VERBATIM)
add_custom_target(portable_libraries DEPENDS ${archives} ${portable}/glibc_compat.o)

foreach(program kvd kvagent kvctl)
  set_target_properties(${program} PROPERTIES
    CXX_LINKER_LAUNCHER "${Python3_EXECUTABLE};${scripts}/link.py;${portable}"
    LINK_DEPENDS "${scripts}/link.py;${archives};${portable}/glibc_compat.o"
    SKIP_BUILD_RPATH ON)
  add_dependencies(${program} portable_libraries)
endforeach()
