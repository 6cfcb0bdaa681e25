keelson_library(keelson_apply
  SRCS applier.cc author.cc authority_keys.cc cluster_facts.cc compare.cc delete_matching.cc entry_judge.cc
       deleted_pairs.cc follow.cc follow_revisions.cc lease_book.cc likely_key.cc plain_puts.cc range_answer.cc
       request_id.cc request_table.cc revert.cc revert_plan.cc revert_source.cc txn.cc validate.cc
  DEPS keelson_v2store keelson_znodes keelson_access keelson_proto keelson_mvcc keelson_base absl::status absl::statusor absl::strings
       absl::flat_hash_set)
