// The store as in production: one writing thread, RocksDB's own compaction thread, flush jobs and
// readers of views on threads of their own.
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <mutex>
#include <random>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/mvcc/mvcc_store.h"

namespace keelson::storage {
namespace {

constexpr int kKeys = 500;
constexpr int kCommits = 400;
constexpr int kPutsPerCommit = 25;

// The newest view, handed from the writer to the readers.
class Published {
 public:
  void Set(ReadViewPtr view) {
    const std::lock_guard lock(mutex_);
    view_ = std::move(view);
  }
  ReadViewPtr Get() {
    const std::lock_guard lock(mutex_);
    return view_;
  }

 private:
  std::mutex mutex_;
  ReadViewPtr view_;
};

// Each put raises the revision and the version of one key, so an outdated pair shows in the sum.
void CheckVersions(const ReadView& view) {
  int64_t listed = 0;
  const auto add = [&listed](const KeyValueRef& pair) { listed += pair.version; };
  ASSERT_TRUE(view.Range(KeyRange::All()).value()->Visit({0, 0, 0}, add).ok());
  ASSERT_EQ(listed, view.revision() - 1);
  int64_t read = 0;
  for (int i = 0; i < kKeys; ++i) {
    if (const KeyValuePtr pair = view.Get(absl::StrCat("k", i)).value()) read += pair->version;
  }
  ASSERT_EQ(read, listed);
}

// Each commit puts the number of the commit into kPutsPerCommit keys: whoever sees revision r of a
// view finds in each key the number that belongs to its mod_revision.
void CheckView(const ReadView& view) {
  CheckVersions(view);
  auto cursor = view.Range(KeyRange::All(), {std::max<int64_t>(view.compact_revision(), 1), false});
  ASSERT_TRUE(cursor.ok()) << cursor.status();
  std::vector<KeyValuePtr> pairs;
  while (!(*cursor)->done()) ASSERT_TRUE((*cursor)->Next({64, 0, 0}, &pairs).ok());
  for (const KeyValuePtr& kv : pairs) {
    ASSERT_EQ(kv->value, absl::StrCat("at ", kv->mod_revision));
    ASSERT_LE(kv->mod_revision, view.revision());
  }
  auto count = view.Count(KeyRange::All());
  ASSERT_TRUE(count.ok());
  auto history = view.History(std::max<int64_t>(1, view.revision() - 60));
  if (IsCompacted(history.status())) return;
  std::vector<Change> changes;
  while (!(*history)->done()) ASSERT_TRUE((*history)->Next({16, 0, 0}, &changes).ok());
  for (const Change& change : changes) {
    ASSERT_EQ(change.now->value, absl::StrCat("at ", change.rev.main));
  }
}

class Writer {
 public:
  explicit Writer(const std::string& dir) {
    MvccOptions options;
    options.dir = dir;
    options.file_bytes = 64 << 10;
    options.compact_at_l0_files = 2;
    options.count_bucket_keys = 16;
    options.recent_bytes = 16 << 10;
    options.large_value_bytes = 7;  // from "at 1000" on
    store_ = MvccStore::Open(options).value();
  }

  void Commit() {
    auto batch = store_->NewBatch();
    batch->KeepLargeValuesApart();
    for (int i = 0; i < kPutsPerCommit; ++i) {
      batch->BeginRequest();
      const std::string key = absl::StrCat("k", random_() % kKeys);
      ASSERT_TRUE(batch->Put(key, absl::StrCat("at ", store_->revision() + 1 + i), 0).ok());
      batch->EndRequest();
      batch->BeginRequest();
      ASSERT_TRUE(batch->Put(absl::StrCat("k", random_() % kKeys), "aborted", 0).ok());
      batch->AbortRequest();
    }
    ASSERT_TRUE(batch->Commit({raft::Term(1), store_->applied().index.Next()}).ok());
  }

  void Compact() {
    auto batch = store_->NewBatch();
    batch->BeginRequest();
    ASSERT_TRUE(batch->SetCompactRevision(store_->revision() - 100).ok());
    batch->EndRequest();
    ASSERT_TRUE(batch->Commit({raft::Term(1), store_->applied().index.Next()}).ok());
  }

  MvccStore& store() { return *store_; }

 private:
  std::mt19937_64 random_{1};
  std::unique_ptr<MvccStore> store_;
};

TEST(MvccThreadsTest, ReadersSeeWholeStatesWhileTheStoreIsWrittenFlushedAndCompacted) {
  const std::string dir = testing::TempDir() + "/keelson_mvcc_threads";
  std::filesystem::remove_all(dir);
  std::atomic<int> checked = 0;
  {
    Writer writer(dir);
    Published published;
    published.Set(writer.store().View());
    std::atomic<bool> stop = false;
    std::vector<std::thread> readers;
    for (int i = 0; i < 2; ++i) {
      readers.emplace_back([&] {
        do {
          CheckView(*published.Get());
          ++checked;
        } while (!stop);
      });
    }
    std::thread job_thread;
    for (int i = 0; i < kCommits && !HasFailure(); ++i) {
      writer.Commit();
      published.Set(writer.store().View());
      // Ends paused: closing must not wait for what is held.
      if (i % 100 == 25) writer.store().PauseCompactions(true);
      if (i % 100 == 75 && i < 300) writer.store().PauseCompactions(false);
      if (i % 20 != 19) continue;
      if (i % 60 == 59) writer.Compact();
      if (job_thread.joinable()) job_thread.join();
      auto flush = writer.store().StartFlush();
      ASSERT_TRUE(flush.ok());
      auto drop = writer.store().StartDropHistory();
      job_thread = std::thread([flush = *std::move(flush), drop = std::move(drop)] {
        EXPECT_TRUE(flush->Run().ok());
        if (drop != nullptr) {
          EXPECT_TRUE(drop->Run().ok());
        }
      });
    }
    job_thread.join();
    stop = true;
    for (std::thread& reader : readers) reader.join();
  }
  EXPECT_GT(checked.load(), 2);
  std::filesystem::remove_all(dir);
}

// Here the last view ends on another thread.
TEST(MvccThreadsTest, ViewsThatComeAndGoSeeWholeStatesOfHotKeys) {
  const std::string dir = testing::TempDir() + "/keelson_mvcc_hot_keys";
  std::filesystem::remove_all(dir);
  {
    Writer writer(dir);
    for (int round = 0; round < 40 && !HasFailure(); ++round) {
      std::atomic<bool> ended = false;
      std::thread reader([&ended, view = writer.store().View()]() mutable {
        CheckView(*std::exchange(view, nullptr));
        ended.store(true, std::memory_order_relaxed);  // the store alone has to order the two
      });
      // Nothing is flushed here, so a reader that hangs must not fill the memory.
      for (int i = 0; i < 200 && !ended.load(std::memory_order_relaxed); ++i) writer.Commit();
      for (int i = 0; i < 10; ++i) writer.Commit();
      reader.join();
    }
  }
  std::filesystem::remove_all(dir);
}

}  // namespace
}  // namespace keelson::storage
