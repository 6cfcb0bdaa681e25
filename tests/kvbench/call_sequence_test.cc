#include "bench/kvbench/call_sequence.h"

#include <gtest/gtest.h>

#include "proto/etcd/rpc.pb.h"

namespace keelson::kvbench {
namespace {

// A header with revision 5, and that header followed by lease 7 or by the key of a lock.
constexpr char kOnlyHeader[] = "\x0a\x02\x18\x05";
constexpr char kGranted[] = "\x0a\x02\x18\x05\x10\x07";
constexpr char kLocked[] = "\x0a\x02\x18\x05\x12\x03k/7";

TEST(CallSequenceTest, ChurnAttachesAKeyToTheNewLeaseAndRevokesIt) {
  CallSequence sequence;
  sequence.Begin(OpKind::kLeaseChurn, "k", "v", 60);
  ASSERT_TRUE(sequence.OnResponse(kGranted));
  etcdserverpb::PutRequest put;
  ASSERT_TRUE(put.ParseFromString(std::string(sequence.request())));
  EXPECT_EQ(put.lease(), 7);
  ASSERT_TRUE(sequence.OnResponse(kOnlyHeader));
  EXPECT_EQ(sequence.method(), Method::kLeaseRevoke);
  ASSERT_TRUE(sequence.OnResponse(kOnlyHeader));
  EXPECT_EQ(sequence.method(), std::nullopt);
}

TEST(CallSequenceTest, AClientReleasesTheKeyOfItsLockAndKeepsItsLease) {
  CallSequence sequence;
  sequence.Begin(OpKind::kLock, "k", "", 60);
  ASSERT_TRUE(sequence.OnResponse(kGranted));
  EXPECT_FALSE(sequence.OnResponse(kOnlyHeader));
  ASSERT_TRUE(sequence.OnResponse(kLocked));
  EXPECT_EQ(sequence.request(), "\x0a\x03k/7");
  ASSERT_TRUE(sequence.OnResponse(kOnlyHeader));
  sequence.Begin(OpKind::kLock, "k", "", 60);
  EXPECT_EQ(sequence.method(), Method::kLock);
}

}  // namespace
}  // namespace keelson::kvbench
