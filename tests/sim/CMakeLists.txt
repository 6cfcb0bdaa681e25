keelson_library(keelson_sim_cluster
  SRCS campaign.cc cluster.cc directory_copy.cc ledger.cc sim_budget.cc sim_connection.cc sim_loop.cc sim_member.cc sim_network.cc thresholds.cc truth.cc world.cc
  DEPS keelson_v3 keelson_zookeeper keelson_node keelson_server_peer_codec)

keelson_batches(batches keelson_sim
  early_loss.cc fresh_reader.cc kv_client.cc lease_client.cc liveness.cc log_damage.cc lost_entry.cc main.cc named_writer.cc nemesis.cc network_faults.cc process_faults.cc
  reconfigurer.cc rights_client.cc run_seed.cc stamp_check.cc watch_client.cc wrong_directory.cc zookeeper_requests.cc zookeeper_session.cc)
keelson_batches(standby_batches keelson_sim_standby
  standby/commands.cc standby/final_checks.cc standby/kvctl_process.cc standby/lock_client.cc standby/mode_rules.cc
  standby/run_standby.cc standby/site_faults.cc standby/site_link.cc standby/standby_clients.cc)
add_executable(keelson_sim ${batches} ${standby_batches})
target_link_libraries(keelson_sim PRIVATE keelson_sim_cluster kvctl_follow)
# A campaign runs for hours.
keelson_jemalloc(keelson_sim)
set_target_properties(keelson_sim PROPERTIES KEELSON_STATIC_ROCKSDB ON)
foreach(target keelson_sim keelson_sim_cluster)
  target_compile_options(${target} PRIVATE $<IF:$<CONFIG:Release>,-O2,-O1>)
endforeach()

keelson_test(sim_scenario_test SRCS scenario_test.cc DEPS keelson_sim_cluster)

# The campaign is a command of its own; whole nodes under ASan are a test.
if(KEELSON_SANITIZED)
  add_test(NAME sim_sanitized COMMAND keelson_sim --seeds 20)
  set_tests_properties(sim_sanitized PROPERTIES LABELS fast TIMEOUT 300)
  set_property(GLOBAL APPEND PROPERTY KEELSON_TESTS_fast keelson_sim)
endif()
