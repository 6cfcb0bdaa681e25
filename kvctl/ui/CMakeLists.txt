pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(TSM REQUIRED IMPORTED_TARGET libtsm)

file(GLOB pages CONFIGURE_DEPENDS pages/*)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/pages.cc)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DPAGES=${CMAKE_CURRENT_SOURCE_DIR}/pages -DOUT=${embedded}
    -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${pages} embed.cmake)

keelson_library(kvctl_ui
  SRCS app_calls.cc call.cc captured_run.cc cluster_calls.cc command_calls.cc console.cc event_calls.cc
    host_calls.cc http_server.cc key_calls.cc permission_calls.cc screen.cc
    snapshot_cache.cc store_calls.cc terminals.cc ui_command.cc
  ALONE ${embedded}
  DEPS kvctl_services PkgConfig::MICROHTTPD PkgConfig::TSM)
