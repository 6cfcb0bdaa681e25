#include "cluster/drivers/drbd/handler.h"

#include <linux/fs.h>

#include <cstdlib>
#include <filesystem>

#include "base/atomic_file.h"
#include "cluster/drivers/drbd/file_system.h"
#include "cluster/drivers/drbd/image.h"
#include "cluster/drivers/drbd/system.h"
#include "gtest/gtest.h"
#include "tests/drbd/verbs.h"

namespace keelson::drbd {
namespace {

class DrbdHandler : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(directory_.data()), nullptr);
    ASSERT_TRUE(WriteFileAtomically(directory_ + "/parameter", "/bin/echo\n").ok());
  }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  // The script gets the resource's name as $0.
  void Install(const std::string& script) {
    Handler handler({.handler_directory = directory_, .fence_command = {"sh", "-c", script}},
                    directory_ + "/parameter");
    ASSERT_EQ(handler.Install(), absl::OkStatus());
    ASSERT_EQ(handler.Register(ContractDevice()), absl::OkStatus());
  }

  // Returns the handler's output and its exit code.
  std::string Call(const std::string& event) {
    std::string output;
    const std::string line = FirstLine(directory_ + "/parameter") + " " + event + "; printf $?";
    EXPECT_EQ(RunProgram({"sh", "-c", line}, &output), absl::OkStatus());
    return output;
  }

  std::string directory_ = "/tmp/keelson-drbd-XXXXXX";
};

TEST_F(DrbdHandler, TheCommandGetsTheResourceOfBothEvents) {
  Install("test \"$0 x\" = 'keelson-test x'");
  EXPECT_EQ(Call("fence-peer keelson-test"), "4");
  EXPECT_EQ(Call("before-resync-source minor-1000"), "0");
}

TEST_F(DrbdHandler, AResyncTurnsTheFlushesOfItsDeviceOffAgain) {
  const std::string setting = directory_ + "/drbd1000/queue/write_cache";
  std::filesystem::create_directories(directory_ + "/drbd1000/queue");
  ASSERT_TRUE(WriteFileAtomically(setting, "write back\n").ok());
  Install("true");
  ASSERT_TRUE(
      RunProgram({"sed", "-i", "s|/sys/block|" + directory_ + "|", directory_ + "/handler"}).ok());
  // The pipe stays open until the script's background job has ended.
  Call("before-resync-source minor-1000 3>&1 | cat");
  EXPECT_EQ(FirstLine(setting), "write through");
}

TEST(DrbdImage, AFileSystemWithoutSynchronousFilesIsNamed) {
  std::string in_memory = "/dev/shm/keelson-drbd-XXXXXX";
  ASSERT_NE(::mkdtemp(in_memory.data()), nullptr);
  EXPECT_TRUE(absl::IsFailedPrecondition(CheckSynchronousFiles(in_memory)));
  EXPECT_EQ(::rmdir(in_memory.c_str()), 0);
}

TEST_F(DrbdHandler, AnImmutableMountPointIsRemoved) {
  const mirror::Device device{.mount_point = directory_ + "/mirrored"};
  std::filesystem::create_directory(device.mount_point);
  if (!ChangeFileFlag(device.mount_point, FS_IMMUTABLE_FL, FlagChange::kSet).ok())
    GTEST_SKIP() << "this needs root, and a file system with chattr +i";
  EXPECT_EQ(RemoveMountPoint(device), absl::OkStatus());
  EXPECT_FALSE(std::filesystem::exists(device.mount_point));
}

TEST_F(DrbdHandler, AFailureNeverLooksLikeAFencedPeer) {
  Install("exit 4");
  EXPECT_EQ(Call("fence-peer keelson-test"), "1");
  EXPECT_EQ(Call("before-resync-source minor-1000"), "1");
  EXPECT_EQ(Call("before-resync-target minor-1000"), "0");
}

TEST_F(DrbdHandler, OtherResourcesKeepTheFormerProgramAfterASecondInstallation) {
  Install("true");
  Install("true");
  EXPECT_EQ(Call("fence-peer r0"), "fence-peer r0\n0");
}

TEST_F(DrbdHandler, ARestartedAgentReplacesTheCommandBeforeItConnects) {
  Install("false");
  const auto driver = MakeDriver({.handler_directory = directory_, .fence_command = {"true"}});
  // Without addresses, no request reaches the kernel.
  EXPECT_FALSE(driver->Connect(ContractDevice(), {}).ok());
  EXPECT_EQ(Call("before-resync-source minor-1000"), "0");
}

TEST_F(DrbdHandler, ARegistrationOfAnEarlierBootDoesNotCount) {
  Install("true");
  ASSERT_TRUE(WriteFileAtomically(directory_ + "/minor-1000.device", "keelson-test 0ld\n").ok());
  EXPECT_EQ(Call("split-brain minor-1000"), "split-brain minor-1000\n0");
}

}  // namespace
}  // namespace keelson::drbd
