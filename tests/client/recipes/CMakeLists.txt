# The same tests of the recipes in memory and on a real server.
set(recipe_tests async_test.cc barrier_test.cc election_test.cc lock_test.cc queue_test.cc)

keelson_test(recipes_test
  SRCS ${recipe_tests} faults_test.cc fake_cluster.cc memory_environment.cc
  DEPS keelson_client_core keelson_apply_harness
  LABELS fast thread)

if(KEELSON_WITH_GRPC)
  keelson_test(recipes_wire_test
    SRCS ${recipe_tests} wire_environment.cc
    DEPS keelson_client keelson_harness
    LABELS process)
  add_dependencies(recipes_wire_test kvd)
  set_tests_properties(recipes_wire_test PROPERTIES
    ENVIRONMENT "KEELSON_TEST_SERVER=$<TARGET_FILE:kvd>")
  add_test(NAME recipes_wire_test_etcd COMMAND ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/recipes_wire_test)
  set_tests_properties(recipes_wire_test_etcd PROPERTIES LABELS etcd TIMEOUT 120
    ENVIRONMENT KEELSON_TEST_SERVER=etcd)
endif()
