// The fake disk and the real one keep the same contract.
#include <unistd.h>

#include <filesystem>

#include "cluster/agent/local_disk.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/fake_disk.h"
#include "tests/harness/temp_dir.h"

namespace keelson {
namespace {

template <typename Disk>
class DiskTest : public ::testing::Test {
 protected:
  std::string At(const std::string& name) const { return directory_.path() + "/" + name; }

  const testing::TempDir directory_;
  const agent::Ownership owner_{.mode = 0750, .uid = geteuid(), .gid = getegid()};
  Disk disk_;
};
using Disks = ::testing::Types<agent::LocalDisk, testing::FakeDisk>;
TYPED_TEST_SUITE(DiskTest, Disks, );

TYPED_TEST(DiskTest, AWriteCreatesParentsAndReplacesTheContent) {
  EXPECT_TRUE(absl::IsNotFound(this->disk_.Read(this->At("a/b")).status()));
  ASSERT_TRUE(this->disk_.Write(this->At("a/b"), "first", this->owner_).ok());
  ASSERT_TRUE(this->disk_.WriteUnsynced(this->At("a/b"), "second").ok());
  EXPECT_EQ(this->disk_.Read(this->At("a/b")).value_or(""), "second");
  EXPECT_THAT(this->disk_.List(this->At("a")), ::testing::ElementsAre("b"));
}

TYPED_TEST(DiskTest, ARenameMovesADirectoryWithItsLinks) {
  ASSERT_TRUE(this->disk_.Write(this->At("a/file"), "text", this->owner_).ok());
  ASSERT_TRUE(this->disk_.MakeLink(this->At("a/link"), "file", this->owner_).ok());
  ASSERT_TRUE(this->disk_.Rename(this->At("a"), this->At("b")).ok());
  EXPECT_FALSE(this->disk_.Exists(this->At("a")));
  EXPECT_EQ(this->disk_.Read(this->At("b/link")).value_or(""), "text");
}

TYPED_TEST(DiskTest, ARemovalTakesTheDirectoryAndNotItsNamesake) {
  ASSERT_TRUE(this->disk_.MakeDirectory(this->At("a/inner"), this->owner_).ok());
  ASSERT_TRUE(this->disk_.MakeDirectory(this->At("ab"), this->owner_).ok());
  this->disk_.RemoveAll(this->At("a"));
  EXPECT_THAT(this->disk_.List(this->directory_.path()), ::testing::ElementsAre("ab"));
}

TYPED_TEST(DiskTest, AWriteBelowAFileIsRefused) {
  ASSERT_TRUE(this->disk_.Write(this->At("a"), "", this->owner_).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(this->disk_.Write(this->At("a/b"), "", this->owner_)));
}

using LocalDiskTest = DiskTest<agent::LocalDisk>;

TEST_F(LocalDiskTest, AFileGetsItsMode) {
  ASSERT_TRUE(disk_.Write(At("a"), "", {0400, owner_.uid, owner_.gid}).ok());
  EXPECT_EQ(std::filesystem::status(At("a")).permissions(), std::filesystem::perms::owner_read);
}

TEST_F(LocalDiskTest, OnlyATmpfsCountsAsMemory) {
  EXPECT_TRUE(disk_.IsInMemory("/dev/shm").value_or(false));
  EXPECT_FALSE(disk_.IsInMemory("/proc").value_or(true));
}

}  // namespace
}  // namespace keelson
