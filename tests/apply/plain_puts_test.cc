#include "server/apply/plain_puts.h"

#include <gtest/gtest.h>

#include <random>

#include "proto/keelson/entry.pb.h"

namespace keelson::server {
namespace {

// Released members decode the same entries with protobuf, and must reach the same state.
TEST(PlainPuts, ARequestThatProtobufAcceptsIsReadAlikeOrLeftToProtobuf) {
  constexpr std::string_view kBytes("\x0a\x0a\x12\x18\x20\x08\x1a\x00\x01\x01\x02\x80\x81\x8a\xff",
                                    15);
  std::minstd_rand random(1);
  int plain = 0;
  for (int i = 0; i < 500'000; ++i) {
    std::string bytes = "\x0a\x01k";
    for (size_t size = random() % 9; size > 0; --size) bytes += kBytes[random() % kBytes.size()];
    etcdserverpb::PutRequest expected;
    const std::optional<PlainPut> put = ReadPlainPut(bytes);
    if (!put || !expected.ParseFromString(bytes)) continue;
    etcdserverpb::PutRequest read;
    read.set_key(std::string(put->key));
    read.set_value(std::string(put->value));
    read.set_lease(put->lease);
    ASSERT_EQ(read.SerializeAsString(), expected.SerializeAsString()) << i;
    plain += bytes.size() > 3 ? 1 : 0;
  }
  EXPECT_GT(plain, 1000);
}

TEST(PlainPuts, AnEntryIsSplitIntoItsHeadAndItsPuts) {
  v1::LogEntry entry;
  entry.mutable_caller()->set_user("ann");
  const std::string head = entry.SerializeAsString();
  for (const char* key : {"a", "b"}) entry.add_puts()->set_key(key);
  entry.mutable_puts(1)->set_lease(-7);
  const std::string bytes = entry.SerializeAsString();
  PlainPuts plain;
  ASSERT_TRUE(ReadPlainPuts(bytes, &plain));
  EXPECT_EQ(plain.head, head);
  ASSERT_EQ(plain.puts.size(), 2);
  EXPECT_EQ(plain.puts[1].key, "b");
  EXPECT_EQ(plain.puts[1].lease, -7);
  EXPECT_FALSE(ReadPlainPuts(bytes + head, &plain));
  EXPECT_FALSE(ReadPlainPuts(head, &plain));
}

}  // namespace
}  // namespace keelson::server
