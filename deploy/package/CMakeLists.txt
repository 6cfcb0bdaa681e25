# What is installed, by component, and the Debian packages that CPack makes of it: ./dev package.
#
#   server   kvd, its unit and its configuration        agent   kvagent and its unit
#   kvctl    kvctl, its completions                     client  the C++ library (client/keelson/package)
include(GNUInstallDirs)
set(units lib/systemd/system)

option(KEELSON_PORTABLE "Link every library but glibc statically, as in a release (needs Debian)" OFF)
set(KEELSON_GLIBC 2.34 CACHE STRING "The oldest glibc on which packaged programs must run")
if(KEELSON_PORTABLE)
  include(Portable)
endif()

string(REPLACE x86_64 amd64 architecture "${CMAKE_SYSTEM_PROCESSOR}")
string(REPLACE aarch64 arm64 architecture "${architecture}")
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/release.json CONTENT [[
{"version": "${PROJECT_VERSION}", "machine": "${CMAKE_SYSTEM_PROCESSOR}", "architecture": "${architecture}",
 "glibc": "${KEELSON_GLIBC}", "sysroot": "${CMAKE_SYSROOT}/"}
]])

# keelson_install_program(TARGET COMPONENT): the program and its manual page.
function(keelson_install_program target component)
  keelson_require_built(${target} ${component})
  install(TARGETS ${target} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${component})
  # Made by ./dev package from their --help; packages have them, other installations may not.
  install(DIRECTORY ${CMAKE_BINARY_DIR}/man/${component}/ DESTINATION ${CMAKE_INSTALL_MANDIR}/man1
    COMPONENT ${component} OPTIONAL)
endfunction()

# keelson_install_unit(FILE COMPONENT): the unit starts the program where it is installed.
function(keelson_install_unit unit component)
  install(CODE "
    file(READ \"${CMAKE_CURRENT_SOURCE_DIR}/${unit}\" text)
    string(REPLACE =/usr/bin/ \"=\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/\" text \"\${text}\")
    file(WRITE \"${CMAKE_CURRENT_BINARY_DIR}/${unit}\" \"\${text}\")" COMPONENT ${component})
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${unit} DESTINATION ${units} COMPONENT ${component})
endfunction()

keelson_install_program(kvd server)
keelson_install_program(kvagent agent)
keelson_install_program(kvctl kvctl)
keelson_install_unit(kvd.service server)
keelson_install_unit(kvagent.service agent)
# Settings that are there already stay. Other prefixes get the example alone.
install(CODE "
  if(CMAKE_INSTALL_PREFIX STREQUAL \"/usr\" AND NOT EXISTS \"\$ENV{DESTDIR}/etc/keelson/kvd.yaml\")
    file(INSTALL DESTINATION /etc/keelson TYPE FILE FILES \"${CMAKE_CURRENT_SOURCE_DIR}/kvd.yaml\")
  endif()" COMPONENT server)
install(FILES kvd.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/keelson-server COMPONENT server)
install(FILES sysusers.conf RENAME keelson.conf DESTINATION lib/sysusers.d COMPONENT server)
install(FILES kvagent.conf.example DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/keelson-agent
  COMPONENT agent)
install(FILES ${PROJECT_SOURCE_DIR}/docs/reference/extensions.schema.json
  DESTINATION ${CMAKE_INSTALL_DATADIR}/keelson COMPONENT kvctl)
install(DIRECTORY ${CMAKE_BINARY_DIR}/completion/ DESTINATION ${CMAKE_INSTALL_DATADIR}
  COMPONENT kvctl OPTIONAL)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_VENDOR "Keelson")
set(CPACK_PACKAGE_CONTACT "Keelson <keelson@localhost>")
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL server agent kvctl client)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE ${architecture})
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_OUTPUT_FILE_PREFIX ${CMAKE_BINARY_DIR}/packages)

# keelson_package(COMPONENT NAME SECTION SUMMARY DESCRIPTION [DEPENDS])
macro(keelson_package component name section summary description)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${name})
  set(CPACK_DEBIAN_${upper}_PACKAGE_SECTION ${section})
  set(CPACK_DEBIAN_${upper}_DESCRIPTION "${summary}\n${description}")
  set(CPACK_COMPONENT_${upper}_DESCRIPTION "${summary}\n${description}")
  set(CPACK_DEBIAN_${upper}_PACKAGE_DEPENDS "${ARGN}")
  # Debian's policy requires a folder of the package's name.
  install(FILES ${CMAKE_CURRENT_SOURCE_DIR}/copyright ${CMAKE_BINARY_DIR}/man/changelog.gz
    ${CMAKE_BINARY_DIR}/notices/${component}/LIBRARIES ${CMAKE_BINARY_DIR}/notices/${component}/NOTICES
    DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/${name} COMPONENT ${component} OPTIONAL)
endmacro()
set(libc "libc6 (>= ${KEELSON_GLIBC})")
keelson_package(server keelson-server database
  "strongly consistent key-value store: the server"
  "Keelson keeps the truth of a cluster, as etcd does: etcdctl\nand etcd's client libraries work with it unchanged. This package has kvd,\none member of the store."
  ${libc} adduser)
keelson_package(agent keelson-agent admin
  "containers over many hosts: the agent"
  "Keelson runs compose files on the hosts of a cluster and replaces what ran on a\nlost one. This package has kvagent, which runs once on each host."
  ${libc} nftables iptables iproute2)
# Docker may come from anywhere. The others serve moves, backups and second copies of volumes, routes,
# schedules and the tunnel. A host works without them, and reports the lack.
set(CPACK_DEBIAN_AGENT_PACKAGE_RECOMMENDS "docker.io | docker-ce, rsync, restic, drbd-utils, e2fsprogs, kmod, haproxy, knot-dnsutils, ca-certificates, tzdata, wireguard-tools, wireguard-go")
set(CPACK_DEBIAN_KVCTL_PACKAGE_RECOMMENDS "openssh-client, ca-certificates, tzdata")
keelson_package(kvctl keelson-client admin
  "command line of Keelson, for people and scripts"
  "kvctl reads and writes keys of Keelson and etcd, and runs compose files on a\ncluster of Keelson's agents."
  ${libc})
# libkeelson.a links only with the release of Abseil whose headers it was compiled with.
keelson_package(client libkeelson-dev libdevel
  "C++ client library of Keelson and etcd"
  "Calls, watches, leases, locks and elections, with futures. For find_package and\npkg-config."
  libgrpc++-dev libprotobuf-dev "libabsl-dev (>= ${absl_VERSION})" "libabsl-dev (<< ${absl_VERSION}.999)" libssl-dev)
foreach(component SERVER AGENT KVCTL CLIENT)
  string(REPLACE ";" ", " CPACK_DEBIAN_${component}_PACKAGE_DEPENDS
    "${CPACK_DEBIAN_${component}_PACKAGE_DEPENDS}")
endforeach()
set(scripts ${CMAKE_CURRENT_SOURCE_DIR})
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA ${scripts}/server/postinst ${scripts}/server/prerm
  ${scripts}/server/postrm ${scripts}/server/conffiles)
set(CPACK_DEBIAN_AGENT_PACKAGE_CONTROL_EXTRA ${scripts}/agent/postinst ${scripts}/agent/prerm
  ${scripts}/agent/postrm)
include(CPack)
