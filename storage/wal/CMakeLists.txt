keelson_library(keelson_wal
  SRCS commit_file.cc log_index.cc log_owner.cc pending_group.cc record_codec.cc recovery.cc segment.cc
       segment_chain.cc segment_reader.cc segment_tail.cc sync_probe.cc term_runs.cc wal.cc wal_open.cc
       wal_read.cc wal_resume.cc wal_upkeep.cc wal_write.cc
       group_search.cc rebuild.cc salvage.cc set_aside.cc
  DEPS keelson_fs keelson_raft)
