#include "server/apply/likely_key.h"

#include <gtest/gtest.h>

#include "proto/keelson/entry.pb.h"
#include "proto/keelson/zookeeper_keys.h"

namespace keelson::server {
namespace {

TEST(LikelyKey, IsThatOfAPutOrOfTheFirstComparison) {
  v1::LogEntry entry;
  entry.mutable_id()->set_sequence(300);
  entry.mutable_caller()->set_user("ann");
  entry.mutable_put()->set_key("put");
  EXPECT_EQ(LikelyKey(entry.SerializeAsString()), "put");
  etcdserverpb::Compare* const first = entry.mutable_txn()->add_compare();
  first->set_target(etcdserverpb::Compare::MOD);
  first->set_key("first");
  entry.mutable_txn()->add_compare()->set_key("second");
  EXPECT_EQ(LikelyKey(entry.SerializeAsString()), "first");
  entry.mutable_delete_range()->set_key("range");
  EXPECT_EQ(LikelyKey(entry.SerializeAsString()), "");
}

TEST(LikelyKey, AnEntryThatIsCutOffHasNone) {
  v1::LogEntry entry;
  entry.mutable_put()->set_key(std::string(200, 'k'));
  const std::string bytes = entry.SerializeAsString();
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(LikelyKey(bytes.substr(0, size)), "") << size;
  }
}

TEST(LikelyKey, AllKeysOfPutsTransactionsAndZnodesAreFetched) {
  v1::LogEntry entry;
  const auto keys = [&entry] {
    std::string all;
    ForEachLikelyKey(entry.SerializeAsString(),
                     [&all](std::string_view key) { all.append(key) += ' '; });
    entry.Clear();
    return all;
  };
  for (const char* key : {"a", "b"}) entry.add_puts()->set_key(key);
  EXPECT_EQ(keys(), "a b ");
  entry.mutable_txn()->add_compare()->set_key("compared");
  entry.mutable_txn()->add_success()->mutable_request_delete_range()->set_key("deleted");
  EXPECT_EQ(keys(), "compared deleted ");
  auto* const remove = entry.mutable_zookeeper()->mutable_writes()->add_write();
  remove->set_opcode(2);
  remove->set_body(std::string("\0\0\0\2/z\0\0\0\0", 10));
  EXPECT_EQ(keys(), zookeeper_keys::StatKey("/z") + " /zookeeper/data/z ");
}

TEST(LikelyEndedLease, IsThatOfARevokeOrOfAClosedSession) {
  v1::LogEntry entry;
  entry.mutable_id()->set_sequence(300);
  entry.mutable_lease_revoke()->set_id(-7);
  EXPECT_EQ(LikelyEndedLease(entry.SerializeAsString()), -7);
  entry.mutable_zookeeper()->set_session(8);
  entry.mutable_zookeeper()->mutable_writes()->add_write()->set_opcode(1);
  EXPECT_EQ(LikelyEndedLease(entry.SerializeAsString()), std::nullopt);
  entry.mutable_zookeeper()->mutable_writes()->add_write()->set_opcode(-11);
  EXPECT_EQ(LikelyEndedLease(entry.SerializeAsString()), 8);
}

}  // namespace
}  // namespace keelson::server
