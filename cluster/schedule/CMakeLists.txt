keelson_not_fuzzed()
keelson_library(keelson_schedule
  SRCS board.cc eligible.cc forecast.cc host_table.cc make_room.cc make_way.cc movable.cc placement.cc
       planner.cc priorities.cc rebalance.cc roll.cc roll_adopted.cc roll_runs.cc schedule.cc
       service.cc smallest_set.cc tally.cc together.cc
  DEPS keelson_model keelson_base absl::btree absl::strings)
