#include "cluster/drivers/rsync/copy.h"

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

class ObservedConnection final : public Connection {
 public:
  ObservedConnection(std::unique_ptr<Connection> inner, std::function<void()> at_end)
      : inner_(std::move(inner)), at_end_(std::move(at_end)) {}
  std::string Read() override { return inner_->Read(); }
  bool Write(std::string_view bytes) override { return inner_->Write(bytes); }
  void Disconnect() override { inner_->Disconnect(); }
  absl::Status Wait() override {
    at_end_();
    return inner_->Wait();
  }

 private:
  const std::unique_ptr<Connection> inner_;
  const std::function<void()> at_end_;
};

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

  // Runs `script` at the end of each rsync, which stands for a fault of that program or a writer.
  Source SourceWith(const std::string& script) {
    Source source = LocalSource(root_ + "/from");
    source.connect = [this, script, connect = source.connect](const PassOptions& options,
                                                              Writers writers) {
      return std::make_unique<ObservedConnection>(*connect(options, writers),
                                                  [this, script] { Shell(script); });
    };
    return source;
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

TEST_F(CopyTest, AFileThatShrinksToZerosDuringAPassArrivesAndNeedsNoSecondCopy) {
  Shell("printf 'balance 511, more' > from/db");
  FirstPass();
  const std::string inode = Shell("truncate -s 1M from/index; stat -c %i to/db");
  Source source = LocalSource(root_ + "/from");
  source.connect = [this, connect = source.connect](const PassOptions& options, Writers writers) {
    if (writers == Writers::kRunning) Shell(R"(printf 'balance 5\0\0' > from/db)");
    return connect(options, writers);
  };
  Copy copy(source, {root_ + "/to", root_ + "/lock"});
  ASSERT_EQ(copy.Pass(Writers::kRunning), absl::OkStatus());
  ASSERT_EQ(copy.Pass(Writers::kStopped), absl::OkStatus());
  EXPECT_EQ(Describe("to"), Describe("from"));
  EXPECT_EQ(Shell("stat -c %i to/db"), inode);
}

TEST_F(CopyTest, ACopyThatDiffersAfterRsyncHasSucceededIsAnError) {
  Shell("seq 100000 > from/a; ln -s a from/link");
  for (const char* fault : {"printf x | dd of=to/a bs=1 seek=588894 conv=notrunc", "echo >> to/a",
                            "rm to/a", "mkdir to/more", "ln -sf b to/link"}) {
    Copy copy(SourceWith(fault), {root_ + "/to", root_ + "/lock"});
    EXPECT_EQ(copy.Pass(Writers::kStopped).code(), absl::StatusCode::kDataLoss) << fault;
  }
}

TEST_F(CopyTest, AFileThatWasDamagedInTheTargetBetweenPassesIsCopiedAgain) {
  Shell("echo good > from/a");
  FirstPass();
  Shell("echo evil > new; touch -r from/a new; mv new to/a");
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, AWriterDuringTheLastPassIsAnErrorUnlessItIsAllowed) {
  Shell("date +%s%N > from/a");
  const Source source = SourceWith("date +%s%N 1<> from/a");
  Copy::Options options{root_ + "/to", root_ + "/lock"};
  EXPECT_THAT(Copy(source, options).Pass(Writers::kStopped).ToString(), HasSubstr("/to/a differs"));
  options.allows_other_writers = true;
  EXPECT_EQ(Copy(source, options).Pass(Writers::kStopped), absl::OkStatus());
}

TEST_F(CopyTest, AllowingWritersExcusesNoFileThatIsAtRest) {
  Shell("echo good > from/a");
  FirstPass();
  Copy copy(SourceWith("echo evil > to/a"),
            {.target = root_ + "/to", .lock = root_ + "/lock", .allows_other_writers = true});
  EXPECT_EQ(copy.Pass(Writers::kStopped).code(), absl::StatusCode::kDataLoss);
}

TEST_F(CopyTest, TheLastPassReadsOnlyChangedFilesAndFetchesOnlyChangedBlocks) {
  Shell("seq 100000 > from/quiet; truncate -s 65M from/table");
  FirstPass();
  std::map<std::string, int64_t> fetched;
  Source source = LocalSource(root_ + "/from");
  source.reader = [&](Writers) {
    return [&](const Ranges& ranges, Form form) {
      for (const Range& one : ranges) fetched[one.path] += form == Form::kBytes ? one.length : 0;
      return ReadRanges(root_ + "/from", ranges, form);
    };
  };
  Copy copy(source, {root_ + "/to", root_ + "/lock"});
  ASSERT_EQ(copy.Pass(Writers::kRunning), absl::OkStatus());
  Shell("for at in 0 8191 8192; do echo x | dd of=from/table bs=8k seek=$at conv=notrunc; done");
  fetched.clear();
  ASSERT_EQ(copy.Pass(Writers::kStopped), absl::OkStatus());
  EXPECT_THAT(fetched, testing::ElementsAre(testing::Pair("table", 3 * kBlockBytes)));
  EXPECT_EQ(Describe("to"), Describe("from"));
  EXPECT_LT(List(root_ + "/to", Writers::kStopped)->bytes, 2 << 20);
}

TEST_F(CopyTest, ManyFilesThatGrowAndShrinkArrive) {
  Shell("cd from; for i in `seq 600`; do echo $i > $i; done; seq 9000 > less; : > more");
  FirstPass();
  Shell("cd from; for i in `seq 600`; do echo 123 > $i; done; : > less; seq 600000 > more");
  ExpectExactAfterLastPass();
}

TEST_F(CopyTest, ASourceOfThePreviousReleaseIsCopiedByRsyncAlone) {
  Source source = LocalSource(root_ + "/from");
  source.list = [this](Writers writers) {
    auto listing = List(root_ + "/from", writers);
    listing->structure.reset();
    for (auto& [path, stamp] : listing->files) stamp.size = 0;
    return listing;
  };
  source.reader = [](Writers) { return RangeReader(); };
  Copy copy(source, {root_ + "/to", root_ + "/lock"});
  Shell("printf 'balance 511' > from/db");
  ASSERT_EQ(copy.Pass(Writers::kRunning), absl::OkStatus());
  Shell(R"(printf 'balance 5\0\0' 1<> from/db; truncate -s 1M from/index)");
  ASSERT_EQ(copy.Pass(Writers::kStopped), absl::OkStatus());
  EXPECT_EQ(Describe("to"), Describe("from"));
}

TEST_F(CopyTest, ALinkThatBecomesADirectoryLeavesItsFormerTargetAlone) {
  Shell("mkdir other; echo other > other/a; ln -s ../other from/d");
  FirstPass();
  Shell("rm from/d; mkdir from/d; echo new > from/d/a");
  ExpectExactAfterLastPass();
  EXPECT_EQ(Shell("cat other/a"), "other\n");
}

TEST_F(CopyTest, RangesAreReadOnlyFromRegularFilesOfTheTreeAndWithinLimits) {
  Shell("echo other > other; cd from; echo text > a; ln -s .. up; ln -s ../other b; mkfifo pipe");
  const std::string from = root_ + "/from";
  EXPECT_THAT(*ReadRanges(from, {{"a", 1, 9}, {"up/other", 0, 9}, {"b", 0, 9}, {"pipe", 0, 9}},
                          Form::kBytes),
              testing::ElementsAre("ext\n", "", "", ""));
  for (const Range& bad : Ranges{{"../other", 0, 1}, {"a", -1, 1}, {"a", 0, kMaxReadBytes + 1}})
    EXPECT_TRUE(absl::IsInvalidArgument(ReadRanges(from, {bad}, Form::kBytes).status()));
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
