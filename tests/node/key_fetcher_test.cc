#include "server/node/key_fetcher.h"

#include <gtest/gtest.h>

#include "proto/keelson/entry.pb.h"
#include "tests/fakes/fakes.h"
#include "tests/mvcc/store_harness.h"

namespace keelson::server {
namespace {

class KeyFetcherTest : public ::testing::Test {
 protected:
  KeyFetcherTest() {
    store_.Put("cold", "old");
    store_.Settle();
    store_.Open();
    v1::LogEntry put;
    put.mutable_put()->set_key("cold");
    entry_.payload = std::make_shared<std::string>(put.SerializeAsString());
    fetcher_.Fetch({entry_}, store_->View());
  }

  storage::StoreHarness store_;
  FakeRunner runner_{Runner::Lane::kFetch};
  KeyFetcher fetcher_{runner_, /*timeout_ticks=*/10};
  raft::Entry entry_{.index = raft::Index(10)};
};

TEST_F(KeyFetcherTest, AnEntryWaitsUntilItsKeyIsInMemory) {
  EXPECT_EQ(fetcher_.ReadyAfter(raft::Index(7)), 2);
  EXPECT_EQ(fetcher_.ReadyAfter(raft::Index(9)), 0);
  EXPECT_EQ(store_->FindRecent("cold"), nullptr);
  runner_.RunAll();
  EXPECT_GT(fetcher_.ReadyAfter(raft::Index(9)), 0);
  EXPECT_NE(store_->FindRecent("cold"), nullptr);
}

TEST_F(KeyFetcherTest, ALateFetchDoesNotBringAnOldVersionBack) {
  store_.Delete("cold");
  store_.Settle();
  store_.Put("other", "releases the tombstone");
  runner_.RunAll();
  EXPECT_EQ(store_.Value("cold"), "-");
}

TEST_F(KeyFetcherTest, FetchingStopsWhenTheKeysAreInMemoryAnyway) {
  runner_.RunAll();
  EXPECT_TRUE(fetcher_.is_active());
  fetcher_.Fetch(std::vector(16, entry_), store_->View());
  runner_.RunAll();
  EXPECT_FALSE(fetcher_.is_active());
}

}  // namespace
}  // namespace keelson::server
