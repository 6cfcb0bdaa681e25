# Tests on real kvd processes.
function(keelson_process_test name)
  keelson_test(${name} SRCS ${ARGN} DEPS keelson_client keelson_harness
               LABELS process TIMEOUT 240)
  set_tests_properties(${name} PROPERTIES ENVIRONMENT "KEELSON_TEST_SERVER=$<TARGET_FILE:kvd>")
  add_dependencies(${name} kvd)
endfunction()

if(KEELSON_WITH_GRPC)
  add_subdirectory(fencing)
  keelson_process_test(kill_test kill_test.cc)
  keelson_process_test(named_writes_test named_writes_test.cc DEPS keelson_proto_grpc)
  keelson_process_test(claims_test claims_test.cc DEPS keelson_proto_grpc)
  keelson_process_test(snapshot_process_test snapshot_test.cc)
  add_dependencies(snapshot_process_test kvctl)
  keelson_process_test(secrets_test secrets_test.cc)
  add_dependencies(secrets_test kvctl)
  keelson_process_test(maintenance_test maintenance_test.cc)
  keelson_process_test(gateway_test gateway_test.cc)
  keelson_process_test(metrics_test metrics_test.cc)
  keelson_process_test(disk_full_test disk_full_test.cc)
  keelson_process_test(spare_space_test spare_space_test.cc DEPS keelson_agent)
  keelson_process_test(membership_test membership_test.cc load_writer.cc)
  keelson_process_test(growth_test growth_test.cc load_writer.cc)
  keelson_process_test(force_new_cluster_test force_new_cluster_test.cc load_writer.cc)
  keelson_process_test(corruption_test corruption_test.cc load_writer.cc DEPS keelson_mvcc)
  keelson_process_test(error_texts_test
    error_texts/claim_errors_test.cc error_texts/cluster_errors_test.cc error_texts/learner_errors_test.cc
    error_texts/member_errors_test.cc
    error_texts/request_errors_test.cc error_texts/wire_client.cc
    DEPS keelson_proto_grpc keelson_asio keelson_gateway rpc_test_support
    ALONE)  # the end of its program checks that every text was met
  target_compile_definitions(error_texts_test_alone PRIVATE
    KEELSON_ERRORS_H="${CMAKE_SOURCE_DIR}/server/apply/errors.h")

  # What README and ./dev promise.
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME readme_session_test
    COMMAND ${Python3_EXECUTABLE} tests/process/readme_session_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME examples_test
    COMMAND ${Python3_EXECUTABLE} tests/process/readme_session_test.py ${CMAKE_BINARY_DIR}/bin
            client/examples/README.md "Run them"
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME request_id_example_test
    COMMAND ${Python3_EXECUTABLE} tests/process/readme_session_test.py ${CMAKE_BINARY_DIR}/bin
            docs/store/reads-and-writes.md "Was my write applied?"
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME member_life_test
    COMMAND ${Python3_EXECUTABLE} tests/process/member_life_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(request_id_example_test member_life_test PROPERTIES LABELS process TIMEOUT 180)
  add_test(NAME kvd_process_test
    COMMAND ${Python3_EXECUTABLE} tests/process/kvd_process_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME bit_flips_test
    COMMAND ${Python3_EXECUTABLE} tests/process/bit_flips_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(bit_flips_test PROPERTIES LABELS process TIMEOUT 120)
  add_test(NAME two_disks_test
    COMMAND ${Python3_EXECUTABLE} tests/process/two_disks_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  foreach(name tls certificate_rules users)
    add_test(NAME ${name}_process_test
      COMMAND ${Python3_EXECUTABLE} tests/process/${name}_test.py ${CMAKE_BINARY_DIR}/bin
      WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  endforeach()
  foreach(name auto_join backup continuous_backup identity input_files restart_guards ssh_commands)
    add_test(NAME ${name}_process_test
      COMMAND ${Python3_EXECUTABLE} tests/process/${name}_test.py ${CMAKE_BINARY_DIR}/bin
      WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    set_tests_properties(${name}_process_test PROPERTIES LABELS process TIMEOUT 240)
  endforeach()
  add_test(NAME cluster_smoke
    COMMAND ${Python3_EXECUTABLE} deploy/cluster.py --smoke --bin ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  # Debian's interpreter: it is the one that has python3-etcd3.
  add_test(NAME etcd_clients_test
    COMMAND /usr/bin/python3 tests/process/etcd_clients_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(etcd_clients_test PROPERTIES LABELS process TIMEOUT 60 SKIP_RETURN_CODE 77)
  add_test(NAME etcd_backup_test
    COMMAND ${Python3_EXECUTABLE} tests/process/etcd_backup_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(etcd_backup_test PROPERTIES LABELS process TIMEOUT 120 SKIP_RETURN_CODE 77)
  add_test(NAME etcd_file_process_test
    COMMAND ${Python3_EXECUTABLE} tests/process/etcd_file_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(etcd_file_process_test PROPERTIES LABELS process TIMEOUT 120 SKIP_RETURN_CODE 77)
  set_property(GLOBAL APPEND PROPERTY KEELSON_TESTS_process
    examples kvctl kvd kvd_next net_process)
  # kvd of the next version plays the other side of a rolling upgrade.
  add_executable(kvd_next next_kvd.cc)
  target_link_libraries(kvd_next PRIVATE keelson_kvd)
  set_target_properties(kvd_next PROPERTIES KEELSON_STATIC_ROCKSDB ON)
  add_test(NAME history_process_test
    COMMAND ${Python3_EXECUTABLE} tests/process/history_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  add_test(NAME rolling_upgrade_test
    COMMAND ${Python3_EXECUTABLE} tests/process/rolling_upgrade_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(readme_session_test kvd_process_test two_disks_test tls_process_test users_process_test cluster_smoke rolling_upgrade_test
    certificate_rules_process_test history_process_test examples_test PROPERTIES LABELS process TIMEOUT 120)
  # The longest start first.
  set_tests_properties(error_texts_test identity_process_test metrics_test PROPERTIES COST 30)
endif()
