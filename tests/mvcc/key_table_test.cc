#include "storage/mvcc/key_table.h"

#include <gtest/gtest.h>

#include <string>

#include "storage/mvcc/codec.h"

namespace keelson::storage {
namespace {

class KeyTableTest : public ::testing::Test {
 protected:
  static VersionPtr VersionOf(int key, size_t bytes = 1000) {
    const KeyValue pair{std::to_string(key), std::string(bytes, 'v'), 2, 2, 1, 0};
    return MakeVersion(KeyValueRef(pair), 0, {});
  }
  KeyTable::Entry At(int key) { return {table_, std::to_string(key)}; }
  int CountKnown(int first, int end) {
    int known = 0;
    for (int key = first; key < end; ++key) known += At(key).version() != nullptr ? 1 : 0;
    return known;
  }

  KeyTable table_{100'000, 1};
};

TEST_F(KeyTableTest, FlushedVersionsStayWithinTheirBytesAndUnflushedOnesAllStay) {
  for (int key = 0; key < 500; ++key) At(key).SetUnflushed(VersionOf(key), key);
  for (int key = 500; key < 5000; ++key) At(key).Cache(VersionOf(key));
  EXPECT_EQ(CountKnown(0, 500), 500);
  EXPECT_NEAR(CountKnown(500, 5000), 85, 15);
}

TEST_F(KeyTableTest, AKeyInUseOutlivesThoseThatPassThrough) {
  for (int key = 0; key < 5000; ++key) {
    At(key).Cache(VersionOf(key));
    ASSERT_EQ(CountKnown(0, 1), 1) << key;
    At(0).SetUsed(true);
  }
}

TEST_F(KeyTableTest, AHugeValuePushesNothingOut) {
  for (int key = 0; key < 50; ++key) At(key).Cache(VersionOf(key));
  At(50).Cache(VersionOf(50, 80'000));
  EXPECT_EQ(CountKnown(0, 50), 50);
}

TEST_F(KeyTableTest, TheLargestValueOfARequestIsCachedWhateverTheSizeOfTheCache) {
  for (const uint64_t mebibytes : {16, 128, 160, 255}) {
    KeyTable table(mebibytes << 20, 1);
    KeyTable::Entry(table, "1").Cache(VersionOf(1, 1536 << 10));
    EXPECT_NE(KeyTable::Entry(table, "1").version(), nullptr) << mebibytes;
  }
}

TEST_F(KeyTableTest, OnlyUnflushedVersionsOutliveTheCache) {
  for (int key = 0; key < 500; ++key) At(key).SetUnflushed(VersionOf(key), key);
  for (int key = 500; key < 550; ++key) At(key).Cache(VersionOf(key));
  table_.EndCache();
  At(550).Cache(VersionOf(550));
  EXPECT_EQ(CountKnown(0, 500), 500);
  EXPECT_EQ(CountKnown(500, 551), 0);
}

TEST_F(KeyTableTest, KeysAreFoundAfterNearlyAllOthersWereErased) {
  for (int key = 0; key < 20'000; ++key) At(key).SetUnflushed(VersionOf(key, 1), key);
  for (int key = 100; key < 20'000; ++key) At(key).Erase();
  EXPECT_EQ(CountKnown(0, 100), 100);
  EXPECT_EQ(CountKnown(100, 20'000), 0);
}

}  // namespace
}  // namespace keelson::storage
