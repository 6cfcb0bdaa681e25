keelson_not_fuzzed()
keelson_library(keelson_schedule
  SRCS action.cc addresses.cc adoption.cc best_task.cc board.cc canary.cc data_balance.cc data_placement.cc defragment.cc eligible.cc forecast.cc host_table.cc jobs.cc
       movable.cc move_plan.cc move_users.cc moves.cc neighbours.cc objections.cc placement.cc placer.cc planner.cc ports.cc preemption.cc priorities.cc rebalance.cc
       one_offs.cc reconciler.cc release_changes.cc release_plan.cc replicas.cc rollback.cc rollout.cc service.cc slots.cc smallest_set.cc
       spread.cc stranded.cc together.cc update_policy.cc usage_index.cc volume_index.cc volumes.cc writers.cc
       admission.cc claim_index.cc in_place.cc misplaced.cc proxy_rank.cc quorum.cc socket_readers.cc swarm_templates.cc
  DEPS keelson_model keelson_base absl::btree absl::strings)
