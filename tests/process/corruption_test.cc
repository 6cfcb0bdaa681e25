// One member's data goes wrong: a byte of a file on its disk, or a value that no checksum covers.
// It leaves service within seconds and repairs itself, while the others serve.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/keelson/client.h"
#include "storage/mvcc/table_files.h"
#include "tests/harness/test_cluster.h"
#include "tests/harness/wait_until.h"
#include "tests/process/load_writer.h"

namespace keelson::testing {
namespace {

namespace fs = std::filesystem;

constexpr int kIll = 1;

// Returns false if the file is gone or has not been written that far.
bool FlipByte(const std::string& path) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekg(5000);
  const char byte = static_cast<char>(file.get());
  file.seekp(5000);
  file.put(static_cast<char>(byte ^ 1));
  file.close();
  return file.good();
}

class CorruptionTest : public ::testing::Test {
 protected:
  // More than a member keeps unflushed, so that most of it is in files.
  void SetUp() override {
    if (!FindServerBinary()) GTEST_SKIP() << MissingServerMessage();
    auto started = TestCluster::Start({.members = 3});
    ASSERT_TRUE(started.ok()) << started.status();
    cluster_ = *std::move(started);
    client_ = ClientOf({cluster_->member(0).endpoint(), cluster_->member(2).endpoint()});
    for (int i = 0; i < 50; ++i) {
      ASSERT_TRUE(client_->kv().Put(absl::StrCat("big/", i), std::string(1 << 20, 'v')).ok());
    }
    ASSERT_TRUE(WaitUntil(absl::Seconds(20), [this] { return !BiggestTable().empty(); }));
  }
  // Of the ill member; empty while there is none.
  std::string BiggestTable() {
    fs::path biggest;
    uintmax_t most = 0;
    for (const auto& entry : fs::recursive_directory_iterator(Data())) {
      if (entry.path().extension() != ".sst") continue;
      std::error_code is_removed;
      const uintmax_t size = entry.file_size(is_removed);
      if (is_removed || size < most) continue;
      most = size;
      biggest = entry.path();
    }
    return biggest.string();
  }
  std::string Data() { return cluster_->member(kIll).config().data_dir; }

  // A value in the store changes, and all checksums with it. The member is down.
  void ChangeValue(const std::string& key) {
    storage::MvccOptions options;
    options.dir = fs::path(BiggestTable()).parent_path().string();
    const auto db = storage::RocksDb::Open(options, /*read_only=*/false);
    ASSERT_TRUE(db.ok()) << db.status();
    auto record = (*db)->Get(storage::kLatest, key);
    ASSERT_TRUE(record.ok() && record->has_value());
    (*record)->back() = 'w';
    storage::TableFiles files(db->get(), options.dir);
    ASSERT_TRUE(files.Write(storage::kLatest, [&](auto sink) { return sink(key, *record); }).ok());
    ASSERT_TRUE(files.Ingest().ok());
  }

  void ExpectRepair(absl::Time since) {
    ServerProcess& ill = cluster_->member(kIll);
    const auto logged = [&ill](const char* text) {
      return WaitUntil(absl::Seconds(60),
                       [&] { return absl::StrContains(ill.LogTail(64000), text); });
    };
    ASSERT_TRUE(logged("the store needs a repair")) << ill.LogTail();
    std::cout << "out of service after " << absl::Now() - since << "\n";
    const auto of_all = ClientOf({ill.endpoint(), cluster_->member(0).endpoint()});
    EXPECT_TRUE(of_all->kv().Get(client::KeyRange::Key("big/1")).ok());
    EXPECT_TRUE(of_all->kv().Put("during", "1").ok());
    ASSERT_TRUE(logged("the store is repaired")) << ill.LogTail();
    const auto got = ClientOf({ill.endpoint()})->kv().Get(client::KeyRange::Key("big/1"));
    ASSERT_TRUE(got.ok()) << got.status();
    EXPECT_TRUE(got->kvs.at(0).value == std::string(1 << 20, 'v'));
    EXPECT_TRUE(client_->maintenance().Alarms().value().alarms.empty());
    EXPECT_TRUE(fs::exists(Data() + "/member/damaged/store/cause"));
  }

  std::unique_ptr<TestCluster> cluster_;
  std::unique_ptr<client::Client> client_;
};

TEST_F(CorruptionTest, AByteOfAFileThatFlipsIsFoundByItsChecksumAndRepaired) {
  // A compaction that has already read the file replaces it with an intact one. The test then
  // damages that one.
  std::string damaged;
  absl::Time since;
  ASSERT_TRUE(WaitUntil(absl::Seconds(60), [&] {
    const bool is_in_place = fs::exists(damaged);
    if (absl::StrContains(cluster_->member(kIll).LogTail(64000), "data is damaged")) return true;
    if (is_in_place) return false;
    since = absl::Now();
    if (const std::string path = BiggestTable(); FlipByte(path)) damaged = path;
    return false;
  })) << damaged;
  ASSERT_NO_FATAL_FAILURE(ExpectRepair(since));
}

TEST_F(CorruptionTest, AValueThatDiffersIsFoundByTheOthersAndRepaired) {
  cluster_->member(kIll).Stop();
  ASSERT_NO_FATAL_FAILURE(ChangeValue("big/1"));
  const absl::Time since = absl::Now();
  ASSERT_EQ(cluster_->member(kIll).Start(), absl::OkStatus());
  ASSERT_EQ(cluster_->member(kIll).WaitListening(absl::Seconds(20)), absl::OkStatus());
  ASSERT_NO_FATAL_FAILURE(ExpectRepair(since));
}

}  // namespace
}  // namespace keelson::testing
