// etcd's file as a member writes it, and the store that a restore makes of it.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/etcd/etcd_backup.h"
#include "server/etcd/etcd_file_stream.h"
#include "storage/fs/faulty_fs.h"

namespace keelson::server {
namespace {

class EtcdFileTest : public ::testing::Test {
 protected:
  using Store = std::unique_ptr<storage::MvccStore>;

  Store NewStore() {
    storage::MvccOptions options;
    options.fs = &disk_;
    options.dir = absl::StrCat("/store", ++stores_);
    options.manual_background = true;
    return *storage::MvccStore::Open(options);
  }

  template <typename Change>
  void Request(Change change) {
    const auto batch = store_->NewBatch();
    batch->BeginRequest();
    change(*batch);
    batch->EndRequest();
    ASSERT_TRUE(batch->Commit({raft::Term(3), raft::Index(++index_)}).ok());
  }

  void Compact(int64_t revision) {
    Request([&](auto& batch) { EXPECT_TRUE(batch.SetCompactRevision(revision).ok()); });
  }

  void ChangeAtRandom(std::mt19937& random) {
    Request([&](storage::ApplyBatch& batch) {
      for (auto left = 1 + random() % 4; left > 0; --left) {
        const std::string key(1, static_cast<char>(random() % 30));
        const std::string value(random() % 3000, 'v');
        EXPECT_TRUE(random() % 3 == 0 ? batch.Delete(key).ok()
                                      : batch.Put(key, value, random() % 2 == 0 ? 0 : -7).ok());
      }
    });
  }

  absl::StatusOr<std::string> File(uint64_t sort_memory = 1 << 20) {
    EtcdFileStream stream(store_->View(), sort_memory);
    std::string file;
    while (!stream.done()) {
      const auto bytes = stream.Next();
      if (!bytes.ok()) return bytes.status();
      file += *bytes;
    }
    return file + stream.Finish();
  }

  absl::StatusOr<Store> Restore(const std::string& file) {
    EXPECT_TRUE(storage::WriteFileDurably(disk_, "/file", file).ok());
    const auto backup = EtcdBackup::Open(disk_, "/file");
    if (!backup.ok()) return backup.status();
    Store store = NewStore();
    if (auto status = (*backup)->Load(*store, {}); !status.ok()) return status;
    return store;
  }

  // Returns the store's file with one record set, as if etcd had run on it.
  std::string FileWith(const std::string& bucket, const std::string& key,
                       const std::string& value) {
    EXPECT_TRUE(storage::WriteFileDurably(disk_, "/file", *File()).ok());
    const auto reader = *storage::OpenBolt(*disk_.Open("/file", storage::OpenMode::kReadOnly));
    const std::vector<std::string> names = *reader->Buckets();
    storage::BoltWriter writer;
    for (const std::string& name : names) {
      std::map<std::string, std::string> records;
      if (name == bucket) records[key] = value;
      const absl::Status read = reader->ForEach(name, [&](auto one, auto its_value) {
        records.emplace(one, its_value);
        return absl::OkStatus();
      });
      EXPECT_TRUE(read.ok());
      writer.Begin(name);
      for (const auto& [one, its_value] : records) writer.Add(one, its_value);
    }
    const std::string head = storage::BoltHead(writer.Finish());
    return head + writer.TakePages();
  }

  // Returns all that a reader can learn of the store, one fact a line.
  static std::string Describe(storage::MvccStore& store) {
    std::string text = absl::StrCat(store.revision(), " ", store.compact_revision(), " ",
                                    store.db_size(), " ", store.key_count(), "\n");
    const storage::SliceBudget all{0, 0, 0};
    const auto hash = *store.View()->HashKv(0);
    std::optional<storage::HashResult> result;
    while (!result) result = *hash->Step(all);
    absl::StrAppend(&text, "hash ", result->hash, "\n");
    const auto history = *store.View()->History(std::max<int64_t>(store.compact_revision(), 1));
    std::vector<storage::Change> changes;
    while (!history->done() && history->Next(all, &changes).ok()) continue;
    for (const storage::Change& change : changes) {
      absl::StrAppend(&text, change.rev.main, ".", change.rev.sub, " ", ToAbsl(change.now->key),
                      " ", change.now->version, " ", change.prev != nullptr, "\n");
    }
    const auto lease = [&](int64_t id, std::string_view record) {
      text.append(absl::StrCat(id, " ")).append(record).append("\n");
    };
    const auto meta = [&](std::string_view name, std::string_view value) {
      text.append(name).append("=").append(value).append("\n");
    };
    EXPECT_TRUE(store.ForEachLease(lease).ok());
    EXPECT_TRUE(store.ForEachMeta("", meta).ok());
    return text;
  }

  void ExpectRestoredWhole() {
    const auto file = File();
    ASSERT_TRUE(file.ok()) << file.status();
    const auto restored = Restore(*file);
    ASSERT_TRUE(restored.ok()) << restored.status();
    EXPECT_EQ(Describe(**restored), Describe(*store_));
  }

  storage::FaultyFileSystem disk_{[] { return 1; }};
  int stores_ = 0;
  uint64_t index_ = 0;
  Store store_ = NewStore();
};

TEST_F(EtcdFileTest, AnEmptyStoreIsRestored) { ExpectRestoredWhole(); }

TEST_F(EtcdFileTest, TheHistoryIsRestoredWhereverItIsCompacted) {
  constexpr int kSeed = 1;
  std::mt19937 random(kSeed);
  while (store_->revision() < 30) ChangeAtRandom(random);
  ExpectRestoredWhole();
  for (int64_t revision = 0; revision <= store_->revision(); ++revision) {
    SCOPED_TRACE(absl::StrCat("seed ", kSeed, ", compacted at ", revision));
    Compact(revision);
    ExpectRestoredWhole();
  }
}

TEST_F(EtcdFileTest, TheKeyOfOneZeroByteSurvivesARaisedRevision) {
  Request([](auto& batch) { EXPECT_TRUE(batch.Put(std::string(1, '\0'), "v", 0).ok()); });
  {
    const auto batch = store_->NewBatch();
    batch->SkipRevisions(100);
    ASSERT_TRUE(batch->Commit(store_->applied()).ok());
  }
  ExpectRestoredWhole();
  const auto facts = (*EtcdBackup::Open(disk_, "/file"))->Read();
  EXPECT_EQ(facts->revision, 102);
  EXPECT_EQ(facts->keys, 1);
}

TEST_F(EtcdFileTest, LittleMemoryForTheSortYieldsTheSameFile) {
  constexpr int kSeed = 2;
  std::mt19937 random(kSeed);
  while (store_->revision() < 60) ChangeAtRandom(random);
  Compact(50);
  for (const uint64_t memory : {1, 120, 400}) {
    EXPECT_TRUE(*File(memory) == *File()) << "seed " << kSeed << ", memory " << memory;
  }
}

TEST_F(EtcdFileTest, LeasesAndMetaRecordsOfManySlicesAreRestored) {
  Request([](storage::ApplyBatch& batch) {
    for (int i = -1200; i < 1200; ++i) {
      batch.PutLease(2 * i + 1, i % 2 == 0 ? "60" : "600 77");
      batch.PutMeta(absl::StrCat("record/", i), absl::StrCat(i));
    }
    batch.PutMeta(std::string(40'000, 'n'), "a name that is too long for a key of bbolt");
  });
  ExpectRestoredWhole();
}

TEST_F(EtcdFileTest, ExtrasCountOnlyWhileTheContentIsUnchanged) {
  Request([](auto& batch) { batch.PutMeta("extra", "1"); });
  const auto has_extra = [this](const std::string& file) {
    return (*Restore(file))->GetMeta("extra")->has_value();
  };
  EXPECT_TRUE(has_extra(FileWith("members", "id", "a member")));
  EXPECT_TRUE(has_extra(FileWith(etcd::kMeta, "consistent_index", etcd::BigEndian(9))));
  const storage::KeyValue pair{"k", "v", 2, 2, 1, 0};
  EXPECT_FALSE(has_extra(FileWith(etcd::kPairs, etcd::ToKey({{2, 0}}), etcd::ToRecord(pair))));
  EXPECT_FALSE(has_extra(FileWith(etcd::kLeases, etcd::BigEndian(1), "\x08\x01\x10\x05")));
  EXPECT_FALSE(has_extra(FileWith(etcd::kAuth, etcd::kAuthRevision, etcd::BigEndian(2))));
  EXPECT_FALSE(has_extra(FileWith(etcd::kMeta, etcd::kScheduledCompaction, etcd::ToKey({{1, 0}}))));
}

TEST_F(EtcdFileTest, TwoFilesOfOneSizeHaveDifferentMarks) {
  const auto mark_after_put = [this] {
    Request([](auto& batch) { EXPECT_TRUE(batch.Put("k", "v", 0).ok()); });
    EXPECT_TRUE(Restore(*File()).ok());
    return (*EtcdBackup::Open(disk_, "/file"))->mark();
  };
  const std::string first = mark_after_put();
  EXPECT_NE(mark_after_put(), first);
}

TEST_F(EtcdFileTest, ExtrasOfALaterVersionAreRefused) {
  const auto restored = Restore(FileWith(etcd::kExtras, etcd::kExtrasFormat, etcd::BigEndian(2)));
  EXPECT_TRUE(absl::IsFailedPrecondition(restored.status())) << restored.status();
}

TEST_F(EtcdFileTest, ARoleWhoseNameEtcdCannotStoreIsRefused) {
  Request([](auto& batch) { batch.PutMeta("auth/role/" + std::string(32769, 'r'), ""); });
  EXPECT_TRUE(absl::IsFailedPrecondition(File().status()));
}

}  // namespace
}  // namespace keelson::server
