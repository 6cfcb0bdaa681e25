keelson_batches(batches keelson_hosts_sim
  host_faults.cc main.cc member_link.cc old_backup.cc one_at_most.cc person.cc quiet.cc rules.cc
  run_hosts.cc sim_host.cc)
add_executable(keelson_hosts_sim ${batches})
target_link_libraries(keelson_hosts_sim PRIVATE
  keelson_agent keelson_client_core keelson_fake_engine keelson_harness keelson_schedule keelson_sim_cluster)
# A campaign runs for hours.
keelson_jemalloc(keelson_hosts_sim)
set_target_properties(keelson_hosts_sim PROPERTIES KEELSON_STATIC_ROCKSDB ON)
target_compile_options(keelson_hosts_sim PRIVATE $<$<CONFIG:Release>:-O2>)
