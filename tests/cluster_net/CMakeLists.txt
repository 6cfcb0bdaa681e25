keelson_test(cluster_net_test
  SRCS control_core_test.cc data_plane_test.cc dns_desk_test.cc network_state_test.cc resolv_conf_test.cc targets_test.cc
       tunnel_test.cc client_address_test.cc
  DEPS keelson_net_core)

keelson_test(cluster_net_relay_test SRCS relay_test.cc DEPS keelson_net LABELS fast thread)
keelson_test(cluster_net_saver_test SRCS state_saver_test.cc DEPS keelson_net LABELS fast thread)
keelson_test(cluster_net_conntrack_test SRCS commands_test.cc conntrack_test.cc DEPS keelson_net)

keelson_fuzz(fuzz_dns SRCS fuzz_dns.cc DEPS keelson_net_core)

# The process by itself, for tests and net_bench.py. It has no flags for users: those are kvagent's.
add_executable(net_process net_process.cc)
target_link_libraries(net_process PRIVATE keelson_net)

# Debian's interpreter: it is the one that has python3-dnspython.
foreach(name net_process net_hosts net_services net_faults net_resolver net_clients)
  add_test(NAME ${name}_test
    COMMAND /usr/bin/python3 tests/cluster_net/${name}_test.py ${CMAKE_BINARY_DIR}/bin
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name}_test PROPERTIES LABELS process TIMEOUT 120 SKIP_RETURN_CODE 77)
endforeach()
