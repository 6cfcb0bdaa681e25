// Damage in the parts of a table file that RocksDB reads before it verifies them.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

TEST(TableGuardTest, AFlippedBitInAnyByteOfATableIsReportedOrHarmless) {
  StoreHarness store;
  const int64_t revision = store.Put("key", "value");
  ASSERT_EQ(store.Flush(), absl::OkStatus());
  store.Close();
  const std::string& dir = store.options().dir;
  std::vector<std::string> tables = store.disk().List(dir).value();
  std::erase_if(tables, [](const std::string& name) { return !name.ends_with(".sst"); });
  const std::string path = JoinPath(dir, tables.at(0));
  const size_t size = ReadFile(store.disk(), path, 1 << 20).value().size();
  // The highest bit continues a varint, and marks a block that has a hash index.
  for (size_t bit = 7; bit < 8 * size; bit += 8) {
    ASSERT_EQ(store.disk().FlipBit(path, bit), absl::OkStatus());
    const auto summary = ReadStoreSummary(&store.disk(), dir);
    EXPECT_TRUE(summary.ok() ? summary->revision == revision : absl::IsDataLoss(summary.status()))
        << "bit " << bit << ": " << summary.status();
    ASSERT_EQ(store.disk().FlipBit(path, bit), absl::OkStatus());
  }
  store.Open();
  EXPECT_EQ(store.Value("key"), "value");
}

}  // namespace
}  // namespace keelson::storage
