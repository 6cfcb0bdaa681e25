keelson_test(client_core_test
  SRCS
    endpoint_monitor_test.cc
    endpoint_set_test.cc
    event_loop_test.cc
    future_test.cc
    keep_alive_session_test.cc
    key_range_test.cc
    login_transport_test.cc
    named_write_test.cc
    outcome_rules_test.cc
    range_reader_test.cc
    read_call_test.cc
    rights_test.cc
    timer_thread_test.cc
    unary_call_test.cc
    view_test.cc
    watch_resync_test.cc
    watch_session_test.cc
  DEPS keelson_client_core
  LABELS fast thread)

if(KEELSON_WITH_GRPC)
  keelson_test(kvctl_test
    SRCS
      kvctl_apps_test.cc
      kvctl_completion_test.cc
      kvctl_compose_test.cc
      kvctl_doctor_test.cc
      kvctl_errors_test.cc
      kvctl_flags_test.cc
      kvctl_git_commit_test.cc
      kvctl_golden_test.cc
      kvctl_http_get_test.cc
      kvctl_images_test.cc
      kvctl_password_test.cc
      kvctl_profile_edit_test.cc
      kvctl_program_test.cc
      kvctl_run_test.cc
      kvctl_save_file_test.cc
      kvctl_settings_test.cc
      kvctl_context_test.cc
      kvctl_text_test.cc
      kvctl_transfer_test.cc
      kvctl_via_test.cc
      kvctl_txn_text_test.cc
    DEPS kvctl_lib keelson_harness keelson_tls)

  keelson_test(host_credentials_test
    SRCS host_credentials_test.cc identity_files_test.cc
    DEPS keelson_client keelson_proto_grpc keelson_tls keelson_harness)

  # Each on kvd, and, where that is quick, on Debian's etcd: the library speaks etcd's API.
  # Where no etcd is installed those skip, loudly.
  function(keelson_wire_test name)
    keelson_test(${name} ${ARGN} LABELS process)
    add_dependencies(${name} kvd)
    set_tests_properties(${name} PROPERTIES ENVIRONMENT "KEELSON_TEST_SERVER=$<TARGET_FILE:kvd>")
  endfunction()
  keelson_wire_test(kvctl_wire_test
    SRCS
      kvctl_claim_wire_test.cc
      kvctl_cluster_wire_test.cc
      kvctl_look_wire_test.cc
      kvctl_transfer_wire_test.cc
      kvctl_wire_test.cc
    DEPS kvctl_lib keelson_harness)
  keelson_wire_test(kvctl_session_test
    SRCS kvctl_session_test.cc DEPS keelson_client keelson_harness)
  add_dependencies(kvctl_session_test kvctl)
  set_tests_properties(kvctl_session_test PROPERTIES
    ENVIRONMENT "KEELSON_TEST_SERVER=$<TARGET_FILE:kvd>;KEELSON_KVCTL=$<TARGET_FILE:kvctl>")
  keelson_wire_test(client_wire_test
    SRCS client_calls_wire_test.cc client_wire_test.cc DEPS keelson_client keelson_harness)
  keelson_wire_test(access_wire_test
    SRCS access_wire_test.cc DEPS keelson_client keelson_harness)
  keelson_wire_test(kvctl_access_wire_test
    SRCS kvctl_access_wire_test.cc DEPS kvctl_lib keelson_harness)
  keelson_wire_test(exactly_once_wire_test
    SRCS exactly_once_wire_test.cc DEPS keelson_client keelson_harness)
  keelson_wire_test(failover_wire_test
    SRCS failover_wire_test.cc DEPS keelson_client keelson_harness TIMEOUT 240)
  set_tests_properties(failover_wire_test PROPERTIES COST 40)  # the longest starts first
  keelson_wire_test(stale_reads_wire_test
    SRCS stale_reads_wire_test.cc DEPS keelson_client keelson_harness)
  keelson_wire_test(watch_storm_wire_test
    SRCS watch_copy.cc watch_storm_wire_test.cc DEPS keelson_client keelson_harness TIMEOUT 300)
  # A machine with few cores starts no client threads by itself.
  set_property(TEST access_wire_test watch_storm_wire_test APPEND PROPERTY ENVIRONMENT ETCD_CLIENT_THREADS=2)
  foreach(name access_wire_test client_wire_test kvctl_access_wire_test kvctl_wire_test
               stale_reads_wire_test)
    add_test(NAME ${name}_etcd COMMAND ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name})
    set_tests_properties(${name}_etcd PROPERTIES LABELS etcd TIMEOUT 120
      ENVIRONMENT KEELSON_TEST_SERVER=etcd)
  endforeach()
endif()

# Without gRPC, as under a sanitizer, there is no client: the release build's tests drive this build's
# server, which ends at the first report.
if(KEELSON_SANITIZED)
  foreach(name client_wire_test kvctl_wire_test kill_test)
    add_test(NAME ${name} COMMAND ${CMAKE_SOURCE_DIR}/build/release/bin/${name})
    set_tests_properties(${name} PROPERTIES LABELS process TIMEOUT 240
      ENVIRONMENT "KEELSON_TEST_SERVER=$<TARGET_FILE:kvd>;TSAN_OPTIONS=${KEELSON_TSAN_OPTIONS}")
  endforeach()
  set_property(TEST kvctl_wire_test APPEND PROPERTY ENVIRONMENT ETCD_CLIENT_THREADS=2)
endif()
add_subdirectory(recipes)
