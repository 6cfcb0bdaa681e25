// Programs that kvctl runs: a group of processes that ends as one.
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>

#include <cerrno>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "kvctl/locks/program.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

bool IsGone(pid_t pid) { return kill(pid, 0) != 0 && errno == ESRCH; }

class ProgramTest : public ::testing::Test {
 protected:
  ProgramTest() { EXPECT_EQ(mkfifo(pipe_.c_str(), 0600), 0); }

  // Runs a script that writes the id of a process to $PIPE once that is ready.
  std::unique_ptr<Program> Start(const std::string& script, ProgramOptions options = {}) {
    options.variables.push_back("PIPE=" + pipe_);
    auto started = Program::Start({"sh", "-c", script}, options);
    EXPECT_TRUE(started.ok()) << started.status();
    std::ifstream(pipe_) >> other_;
    EXPECT_GT(other_, 0);
    return *std::move(started);
  }

  const keelson::testing::TempDir directory_;
  const std::string pipe_ = directory_.path() + "/pipe";
  pid_t other_ = 0;
};

TEST_F(ProgramTest, ItsExitStatusIsThatOfAShell) {
  EXPECT_EQ((*Program::Start({"sh", "-c", "exit 7"}))->Wait(), 7);
  EXPECT_EQ((*Program::Start({"sh", "-c", "kill -TERM $$"}))->Wait(), 128 + SIGTERM);
  EXPECT_TRUE(absl::IsNotFound(Program::Start({"/no/such/program"}).status()));
  EXPECT_EQ(Program::Start({"/"}).status().message(), "can't start /: Permission denied");
}

TEST_F(ProgramTest, ItEndsTogetherWithWhatItHasStarted) {
  const auto program = Start("sleep 1000 & echo $! > $PIPE; wait");
  program->End(absl::Seconds(100));
  EXPECT_EQ(program->Wait(), 128 + SIGTERM);
  EXPECT_TRUE(IsGone(other_));
}

TEST_F(ProgramTest, AChildThatIgnoresTheEndIsKilledBeforeTheWaitIsOver) {
  const auto program = Start("(trap '' TERM; sleep 1000 & echo $! > $PIPE; wait) & wait");
  program->End(absl::Seconds(100));
  program->End(absl::Milliseconds(10));
  EXPECT_EQ(program->Wait(), 128 + SIGTERM);
  EXPECT_TRUE(IsGone(other_));
}

TEST_F(ProgramTest, AStoppedProgramEndsToo) {
  const auto program = Start("echo $$ > $PIPE; sleep 1000");
  ASSERT_EQ(kill(-other_, SIGSTOP), 0);
  program->End(absl::Seconds(100));
  EXPECT_EQ(program->Wait(), 128 + SIGTERM);
}

TEST_F(ProgramTest, WhatItLeavesRunningEndsOnlyIfThatIsWanted) {
  const std::string leaves = "sleep 1000 & echo $! > $PIPE; exit 3";
  EXPECT_EQ(Start(leaves, {.end_leftovers = true})->Wait(), 3);
  EXPECT_TRUE(IsGone(other_));
  EXPECT_EQ(Start(leaves)->Wait(), 3);
  EXPECT_FALSE(IsGone(other_));
  kill(other_, SIGKILL);
}

}  // namespace
}  // namespace keelson::kvctl
