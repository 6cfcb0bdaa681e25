// Direct writes on the real kernel. Skipped where kvd would not use them either.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <thread>

#include "storage/fs/posix_fs.h"
#include "storage/fs/write_ring.h"
#include "tests/harness/temp_dir.h"

namespace keelson::storage {
namespace {

class DirectFileTest : public ::testing::Test {
 protected:
  static constexpr size_t kSector = 512;
  static constexpr size_t kBytes = 256 * kSector;

  void SetUp() override {
    ASSERT_TRUE(WriteFileDurably(fs_, path_, std::string(kBytes, '\0')).ok());
    file_ = *fs_.Open(path_, OpenMode::kReadWrite, SyncMethod::kDsync);
    direct_ = fs_.OpenDirect(path_);
    if (direct_ == nullptr) GTEST_SKIP() << "no io_uring, or no direct I/O in " << dir_.path();
  }

  bool Start(uint64_t offset, std::string_view bytes) {
    return direct_->StartWrite(offset, {&bytes, 1},
                               [this](const absl::Status& status) { ended_ = status; });
  }
  absl::Status Await() {
    while (!ended_) {
      pollfd ready{ring_->descriptor(), POLLIN, 0};
      poll(&ready, 1, -1);
      ring_->Finish();
    }
    return *std::exchange(ended_, std::nullopt);
  }
  std::string Content() { return *ReadFile(fs_, path_, kBytes); }
  void DropCache() {
    const int file = open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    EXPECT_EQ(posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED), 0);
    close(file);
  }

  keelson::testing::TempDir dir_;
  const std::string path_ = dir_.path() + "/segment";
  std::unique_ptr<WriteRing> ring_ = WriteRing::Open().value_or(nullptr);
  PosixFileSystem fs_{ring_.get()};
  std::unique_ptr<File> file_;
  std::unique_ptr<DirectFile> direct_;
  std::optional<absl::Status> ended_;
};

TEST_F(DirectFileTest, DirectAndCachedWritesToOnePageKeepEachOtherWhileItIsRead) {
  std::jthread reader([this](const std::stop_token& stop) {
    while (!stop.stop_requested()) Content();
  });
  std::string expected(kBytes, '\0');
  for (size_t at = 0; at < kBytes; at += kSector) {
    const std::string sector(kSector, static_cast<char>('a' + at % 23));
    expected.replace(at, kSector, sector);
    ASSERT_TRUE(at % 3 == 0 ? file_->WriteAt(at, sector).ok() : Start(at, sector) && Await().ok());
    ASSERT_TRUE(Content() == expected) << "after the write at " << at;
  }
  reader = {};
  DropCache();
  EXPECT_TRUE(Content() == expected);
}

// No sync follows a direct write: this flag alone makes it durable.
TEST_F(DirectFileTest, TheKernelIsToldToSyncEachWrite) {
  int direct = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code error;
    if (!std::filesystem::equivalent(entry.path(), path_, error)) continue;
    const int flags = fcntl(std::stoi(entry.path().filename()), F_GETFL);
    if ((flags & O_DIRECT) == 0) continue;
    ++direct;
    EXPECT_EQ(flags & O_DSYNC, O_DSYNC);
  }
  EXPECT_EQ(direct, 1);
}

TEST_F(DirectFileTest, ASecondWriteIsNotStartedBeforeTheFirstHasEnded) {
  ASSERT_TRUE(Start(0, std::string(kSector, 'a')));
  EXPECT_FALSE(Start(0, std::string(kSector, 'b')));
  EXPECT_TRUE(Await().ok());
  EXPECT_EQ(Content()[0], 'a');
}

TEST_F(DirectFileTest, AWriteThatTheKernelRefusesNamesTheFile) {
  ASSERT_TRUE(Start(1, "no whole sector"));
  EXPECT_NE(Await().message().find(path_), std::string::npos);
}

TEST_F(DirectFileTest, AWriteIsWaitedForAlthoughItsFileWasClosed) {
  const std::string bytes(kBytes, 'a');
  ASSERT_TRUE(Start(0, bytes));
  direct_ = nullptr;  // as the death of its process would
  ASSERT_TRUE(file_->AwaitDirectWriters().ok());
  pollfd ended{ring_->descriptor(), POLLIN, 0};
  EXPECT_EQ(poll(&ended, 1, 0), 1);
  EXPECT_TRUE(Content() == bytes);
}

TEST_F(DirectFileTest, ASecondProcessIsToldWhoWritesInsteadOfWaitingForIt) {
  const auto open_beside = [this] {
    std::fputs(file_->AwaitDirectWriters().ToString().c_str(), stderr);
    std::_Exit(0);
  };
  EXPECT_EXIT(open_beside(), ::testing::ExitedWithCode(0),
              "being written by process " + std::to_string(getpid()));
}

}  // namespace
}  // namespace keelson::storage
