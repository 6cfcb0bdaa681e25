// A scan that moves on into a damaged file must fail, and must not end as if it were complete.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::storage {
namespace {

class DamagedScanTest : public ::testing::Test {
 protected:
  static constexpr int64_t kKeys = 30;
  static constexpr int64_t kLease = 7;

  // The keys ascend, so each family gets three neighbouring files in one level.
  DamagedScanTest() {
    for (int key = 0; key < kKeys; ++key) {
      store_.Put(absl::StrCat("k", 100 + key), "value", kLease);
      if (key % 10 == 9) store_.Settle();
    }
    store_.Close();
  }

  // Damages the first block of each table in turn. `scan` returns the number of keys that it saw.
  void ExpectAllOrDataLoss(absl::FunctionRef<absl::StatusOr<int64_t>(MvccStore&)> scan) {
    constexpr size_t kBit = 80;
    const std::vector<std::string> names = store_.disk().List(store_.options().dir).value();
    int failed_scans = 0;
    for (const std::string& name : names) {
      if (!name.ends_with(".sst")) continue;
      const std::string path = JoinPath(store_.options().dir, name);
      ASSERT_EQ(store_.disk().FlipBit(path, kBit), absl::OkStatus());
      if (const auto store = MvccStore::Open(store_.options()); store.ok()) {
        const absl::StatusOr<int64_t> seen = scan(**store);
        failed_scans += absl::IsDataLoss(seen.status()) ? 1 : 0;
        EXPECT_EQ(seen.value_or(kKeys), kKeys) << name;
      }
      ASSERT_EQ(store_.disk().FlipBit(path, kBit), absl::OkStatus());
    }
    EXPECT_GE(failed_scans, 3);
  }

  StoreHarness store_;
};

TEST_F(DamagedScanTest, ARangeOmitsNoKey) {
  ExpectAllOrDataLoss([](MvccStore& store) -> absl::StatusOr<int64_t> {
    std::vector<KeyValuePtr> pairs;
    KEELSON_TRY(store.View()->Range(KeyRange::All()).value()->Next({0, 0, 0}, &pairs));
    return std::ssize(pairs);
  });
}

TEST_F(DamagedScanTest, ADeleteSparesNoKey) {
  ExpectAllOrDataLoss([](MvccStore& store) {
    const auto batch = store.NewBatch();
    batch->BeginRequest();
    return batch->DeleteRange(KeyRange::All());
  });
}

TEST_F(DamagedScanTest, TheHistoryOmitsNoChange) {
  ExpectAllOrDataLoss([](MvccStore& store) -> absl::StatusOr<int64_t> {
    std::vector<Change> changes;
    const auto cursor = store.View()->History(1).value();
    while (!cursor->done()) KEELSON_TRY(cursor->Next({0, 0, 0}, &changes));
    return std::ssize(changes);
  });
}

TEST_F(DamagedScanTest, ALeaseLosesNoKey) {
  ExpectAllOrDataLoss([](MvccStore& store) -> absl::StatusOr<int64_t> {
    KEELSON_TRY_VALUE(keys, store.NewBatch()->LeaseKeys(kLease));
    return std::ssize(keys);
  });
}

}  // namespace
}  // namespace keelson::storage
