# Simulated hosts without faults; tests/control uses them, too.
keelson_library(keelson_sim_hosts SRCS address_rules.cc member_link.cc old_backup.cc rules.cc sim_host.cc
  DEPS keelson_discovery keelson_client_core keelson_fake_engine keelson_harness keelson_schedule keelson_sim_cluster)
target_compile_options(keelson_sim_hosts PRIVATE $<$<CONFIG:Release>:-O2>)

keelson_batches(batches keelson_hosts_sim
  data_rules.cc host_faults.cc lasting_fault.cc main.cc one_at_most.cc person.cc problem_rules.cc quiet.cc run_mirrors.cc run_data.cc run_hosts.cc run_moves.cc)
add_executable(keelson_hosts_sim ${batches})
target_link_libraries(keelson_hosts_sim PRIVATE keelson_control keelson_sim_data keelson_sim_hosts keelson_status)
# A campaign runs for hours.
keelson_jemalloc(keelson_hosts_sim)
set_target_properties(keelson_hosts_sim PROPERTIES KEELSON_STATIC_ROCKSDB ON)
target_compile_options(keelson_hosts_sim PRIVATE $<$<CONFIG:Release>:-O2>)
