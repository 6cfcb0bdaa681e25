#include "cluster/rsync/copy.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/xattr.h>

#include <algorithm>
#include <filesystem>

#include "absl/time/clock.h"
#include "base/subprocess.h"

namespace keelson::rsync {
namespace {

using testing::HasSubstr;

class CopyTest : public testing::Test {
 protected:
  CopyTest() { Shell("mkdir from"); }
  ~CopyTest() override { std::filesystem::remove_all(root_); }

  static std::string MakeRoot() {
    std::string path = testing::TempDir() + "copy [a]*:'-XXXXXX";
    return mkdtemp(path.data());
  }

  std::string Shell(const std::string& script) const {
    std::string output;
    const auto collect = [&output](std::string_view part) { return !output.append(part).empty(); };
    const auto result =
        RunSubprocess({"sh", "-ec", "cd \"$0\"; " + script, root_}, {.on_output = collect});
    EXPECT_EQ(result->end, SubprocessResult::End::kSucceeded) << result->last_error_line;
    return output;
  }

  std::string Describe(const std::string& tree) const {
    return Shell("cd " + tree + R"(; find . -printf '%p %y %m %U %G %n %l %T@\n' | sort
                                   find . -type f -exec cksum {} + | sort)");
  }

  // Afterwards the files are too old to count as recently changed.
  void FirstPass() {
    const auto is_recent = [](const auto& file) { return file.second.recent; };
    const absl::Time deadline = absl::Now() + absl::Seconds(5);
    while (absl::Now() < deadline &&
           std::ranges::any_of(List(root_ + "/from", Writers::kRunning)->files, is_recent)) {
    }
    ASSERT_EQ(copy_.Pass(Writers::kRunning), absl::OkStatus());
  }

  void ExpectExactAfterLastPass() {
    ASSERT_EQ(copy_.Pass(Writers::kStopped), absl::OkStatus());
    EXPECT_EQ(Describe("to"), Describe("from"));
  }

  const std::string root_ = MakeRoot();
  Copy copy_{LocalSource(root_ + "/from"), {root_ + "/to", root_ + "/lock"}};
};

TEST_F(CopyTest, ModesLinksHolesAttributesAndTimesArrive) {
  Shell(R"(cd from; chmod 710 .; mkdir -m 1777 d; echo a > 'd/a *'; ln 'd/a *' hard
           ln -s /nowhere soft; mkfifo pipe; echo b > 'new
line'; truncate -s 64M holes; echo end >> holes; chmod 4750 hard
           [ `id -u` != 0 ] || chown -h 1234:5678 d soft)");
  ASSERT_EQ(setxattr((root_ + "/from/hard").c_str(), "user.note", "x", 1, 0), 0);
  ExpectExactAfterLastPass();
  EXPECT_EQ(getxattr((root_ + "/to/hard").c_str(), "user.note", nullptr, 0), 1);
  EXPECT_LT(List(root_ + "/to", Writers::kStopped)->bytes, 1 << 20);
}

TEST_F(CopyTest, AChangeThatKeepsSizeAndTimeArrives) {
  Shell("echo old > from/a; touch -d 2020-01-01 from/a");
  FirstPass();
  Shell("echo new > from/a; touch -d 2020-01-01 from/a");
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, ASecondWriteToAMappedPageArrives) {
  Shell("echo old > from/a");
  const OwnedFd file(open((root_ + "/from/a").c_str(), O_RDWR | O_CLOEXEC));
  auto* const page = static_cast<char*>(mmap(nullptr, 4, PROT_WRITE, MAP_SHARED, file.get(), 0));
  page[0] = '1';
  FirstPass();
  page[1] = '2';
  munmap(page, 4);
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, DirectoriesThatSwapTheirNamesArrive) {
  Shell("cd from; mkdir a b; echo a > a/f; echo b > b/f; touch -r a/f b/f");
  FirstPass();
  Shell("cd from; mv a c; mv b a; mv c b");
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, OfARenamedFileOnlyTheChangesAreSentAgain) {
  Shell("mkdir from/wal; seq 1000000 > from/wal/1");
  int64_t sent = 0;
  const auto count = [&sent](int64_t bytes) { return (sent += bytes) >= 0; };
  Copy copy(LocalSource(root_ + "/from"), {root_ + "/to", root_ + "/lock", {}, count});
  ASSERT_EQ(copy.Pass(Writers::kRunning), absl::OkStatus());
  Shell("cd from/wal; mv 1 2; touch -r 2 ../time; echo x 1<> 2; touch -r ../time 2");
  sent = 0;
  ASSERT_EQ(copy.Pass(Writers::kStopped), absl::OkStatus());
  EXPECT_EQ(Describe("to"), Describe("from"));
  EXPECT_LT(sent, 100'000);
}

TEST_F(CopyTest, AHardLinkThatWasBrokenLeavesTheOtherNameIntact) {
  Shell("cd from; echo same > a; ln a b");
  FirstPass();
  Shell("cd from; rm b; echo other > b");
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, DeletionsChangesOfKindAndNewHolesArrive) {
  Shell("cd from; mkdir d; touch d/f gone; ln -s /tmp link; seq 300000 > big");
  FirstPass();
  Shell("cd from; rm -r d gone link; touch d; mkdir link; fallocate -p -o 4096 -l 1M big");
  ExpectExactAfterLastPass();
}

// Only rsync 3.2 has this fault.
TEST_F(CopyTest, ZerosAtTheEndOfAFileArriveBesideAFileWithHoles) {
  Shell("printf 'balance 511' > from/db");
  FirstPass();
  Shell(R"(printf 'balance 5\0\0' 1<> from/db; truncate -s 1M from/index)");
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, ASingleFileArrives) {
  Shell("rmdir from; echo old > from");
  FirstPass();
  Shell("echo new > from");
  ASSERT_EQ(copy_.Pass(Writers::kStopped), absl::OkStatus());
  EXPECT_EQ(Shell("cat to"), "new\n");
}

TEST_F(CopyTest, ASingleFileReplacesAnEmptyDirectoryButNoOther) {
  Shell("rmdir from; echo new > from; mkdir to; touch to/other");
  EXPECT_THAT(copy_.Pass(Writers::kStopped).ToString(), HasSubstr("not empty"));
  Shell("rm to/*");
  ASSERT_EQ(copy_.Pass(Writers::kStopped), absl::OkStatus());
  EXPECT_EQ(Shell("cat to"), "new\n");
}

TEST_F(CopyTest, ACancelledCopyIsCompletedByAnotherOne) {
  Shell("seq 1000000 > from/a");
  Copy slow(LocalSource(root_ + "/from"),
            {root_ + "/to", root_ + "/lock", 100000, [](int64_t bytes) { return bytes < 1000; }});
  EXPECT_EQ(slow.Pass(Writers::kRunning).code(), absl::StatusCode::kCancelled);
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, AMissingSourceIsAnErrorAndDeletesNothing) {
  Shell("rmdir from; mkdir to; touch to/a");
  EXPECT_THAT(copy_.Pass(Writers::kStopped).ToString(), HasSubstr("/from: No such file"));
  EXPECT_EQ(Shell("ls to"), "a\n");
}

TEST_F(CopyTest, ADiskWithoutRoomIsNamed) {
  EXPECT_EQ(CheckRoom(root_ + "/to/be/made", 1, 1), absl::OkStatus());
  EXPECT_THAT(CheckRoom(root_ + "/to", int64_t{1} << 60, 1).ToString(), HasSubstr("MiB free"));
}

}  // namespace
}  // namespace keelson::rsync
