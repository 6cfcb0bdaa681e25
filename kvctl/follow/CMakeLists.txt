keelson_compile_quickly()
# Without gRPC, so that the simulator can run it.
keelson_library(kvctl_follow
  SRCS abort_switch.cc changes.cc compare.cc copy.cc etcd_keeper.cc etcd_target.cc etcd_users.cc feeder.cc fence.cc
       follower.cc forced_switch.cc handover.cc keelson_target.cc lease_matcher.cc probe.cc side.cc snapshot.cc switch.cc
       users.cc watches.cc
  DEPS keelson_base keelson_bolt_reader keelson_proto absl::flat_hash_map absl::flat_hash_set absl::time
       Threads::Threads)
